"""Plain `pulumi up` on an emulated cloud, with a program that ends if it uses Pulumi's or kube-ha's command line."""

from kube_ha.operations import steps
from kube_ha.operations.base.stack_state import outputs_of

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


def write_program(engine, text=STACK_FILE):
    (engine.project.program / "__main__.py").write_text(PRELUDE + text)


def up(engine, *arguments, ok=True):
    outcome = engine.operate("up", "--skip-preview", *arguments)
    print(outcome.output[-3000:])
    assert outcome.ok is ok
    return outcome.output


def recorded(engine):
    return outputs_of(engine.resources(), steps.TYPE, engine.stack).get("steps")
