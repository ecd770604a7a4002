"""Plain `pulumi up` on an emulated cloud, with a program that ends if it uses Pulumi's or kube-ha's command line."""

from kube_ha.operations import steps
from kube_ha.operations.base.stack_state import outputs_of
from kube_ha.operations.clouds.aws.session import Aws
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE

CREDENTIALS = {"accessKey": "testing", "secretKey": "testing"}
PRELUDE = """\
import os, sys

def watch(event, arguments):
    starts_pulumi = event == "subprocess.Popen" and os.path.basename(str(arguments[0])) == "pulumi"
    if starts_pulumi or (event == "import" and arguments[0].startswith("kube_ha.cli")):
        print("forbidden in a program:", event, arguments[0], file=sys.stderr, flush=True)
        os._exit(1)

sys.addaudithook(watch)

from kube_ha.operations.access import kubeconfig

# The mock providers invent the API's address.
kubeconfig.is_api_reachable = lambda *_: False
"""
STACK_FILE = "from kube_ha.program import run\nrun()\n"


def log_in(engine, monkeypatch):
    """Give credentials only to the stack's provider, as secrets. Return a session for the test."""
    variables = {"AWS_ENDPOINT_URL": engine.env[ENDPOINT_VARIABLE], "AWS_EC2_METADATA_DISABLED": "true"}
    engine.env |= variables
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    config = {f"aws:{name}": value for name, value in CREDENTIALS.items()}
    engine.write_config(config, secret=config)
    return Aws(engine.settings.region, CREDENTIALS)


def write_program(engine, text=STACK_FILE):
    (engine.project.program / "__main__.py").write_text(PRELUDE + text)


def up(engine, *arguments, ok=True):
    outcome = engine.operate("up", "--skip-preview", *arguments)
    print(outcome.output[-3000:])
    assert outcome.ok is ok
    return outcome.output


def recorded(engine):
    return outputs_of(engine.resources(), steps.TYPE, engine.stack).get("steps")
