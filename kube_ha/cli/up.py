"""`kube-ha up` deploys a stack and prints the next steps. `kube-ha preview` shows what an update would change."""

import os
import subprocess
from pathlib import Path

from kube_ha.cli import (
    add_ons,
    authorities,
    balancer,
    check,
    deletion,
    given_up,
    interrupted,
    leftovers,
    local_machines,
)
from kube_ha.cli.azure import node_identities
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.kubeconfig import endpoint, kubeconfig_path, write_private
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.upgrade_state import refuse_too_early
from kube_ha.cli.way_in import invoke, opened, seen
from kube_ha.settings import state_secrets
from kube_ha.settings.stack import SettingsError
from kube_ha.toolchain.cache import binary
from kube_ha.toolchain.progress import console, say, step

LOCAL_NEXT = """\
Try next:
  eval "$(kube-ha env)"
  export KUBECONFIG={kubeconfig}
  kubectl get pods --all-namespaces
  {cli} machines{stack}
  {cli} kill master-1{stack}         the machine is replaced automatically
  {cli} cut --zone zone-a{stack}     then: {cli} heal{stack}
  {cli} drill{stack}
  {cli} down{stack}"""
CLOUD_NEXT = """\
Try next:
{connect}  export KUBECONFIG={kubeconfig}
  kubectl get pods --all-namespaces
  kube-ha preview{stack}"""
OWN_PLUGIN = "Nodes stay NotReady until you install a network plugin. See docs/networking.md\n\n"
DNS_ENDPOINT = ".gke.goog"
CONNECT = "  kube-ha connect{stack}     in another terminal: opens a tunnel to the private API until Ctrl-C\n"


def up(engine: Engine) -> int:
    refuse_known_passphrase(engine)
    check.refuse(engine)
    interrupted.release_lock(engine)
    engine.select()
    local_machines.refuse_lost(engine)
    interrupted.forget_creates(engine)
    authorities.check(engine)
    refuse_too_early(engine)
    balancer.remind(engine)
    previous_resources = engine.resources()
    with given_up.volumes_released(engine):
        judge(engine)
        given_up.unlock_balancers(engine)
        leftovers.sweep(engine)
        engine.run("up", "--yes", "--skip-preview", "--stack", engine.stack)
    local_machines.await_ready(engine)
    outputs = engine.outputs()
    path = kubeconfig_path(engine.stack)
    write_private(path, str(outputs["kubeconfig"]))
    say(f"\nendpoint    {outputs['endpoint']}\nkubeconfig  {path}\n")
    node_identities.guard(engine, previous_resources)
    if invoked(engine, path):
        return 0
    direct, status = look(engine, path)
    resources = engine.resources()
    own_plugin = (deletion.declared(resources) or {}).get("networkPlugin") == "none"
    steps = next_steps(engine.stack, path, local=deletion.is_local(resources), direct=direct, own_plugin=own_plugin)
    say("\n" + steps)
    return status


def judge(engine: Engine) -> None:
    """Preview the stack with the policy pack. During an update, stack policies would run only after the changes.

    Raises:
        EngineError: A mandatory policy is violated, or the program fails. The details are printed first.
    """
    with step("policies"):
        result = engine.told("preview", "--policy-pack", "policy", "--suppress-outputs", "--stack", engine.stack)
    if result.returncode != 0:
        say(result.stdout + result.stderr)
        raise EngineError(f"stack {engine.stack} was not changed: fix the errors or policy violations above")


def invoked(engine: Engine, path: Path) -> bool:
    """Explain how to run kubectl through the cloud if that is the only API access. Return whether it is."""
    try:
        return invoke(engine, path.read_text())
    except RefusedError as error:
        say(f"the stack is deployed, but its private API is not reachable: {error}")
        return True


def look(engine: Engine, path: Path) -> tuple[bool, int]:
    """Print the Nodes and create the default StorageClass. Return whether API access is direct, and the exit status."""
    text = path.read_text()
    try:
        with opened(engine) as working_config:
            write_private(path, working_config)
            if endpoint(working_config)[0].endswith(DNS_ENDPOINT):
                console.print("access      through GKE's DNS endpoint, controlled by IAM\n")
            nodes = subprocess.run([binary("kubectl"), "--kubeconfig", path, "get", "nodes"], check=False)
            return working_config == text, nodes.returncode or add_ons.complete(engine, Kubectl(str(path)))
    except RefusedError as error:
        # The update itself succeeded, so this is not a failure.
        say(f"{seen(engine)}this workstation cannot reach the API yet: {error}")
        return False, 0


def next_steps(stack: str, kubeconfig: Path, *, local: bool, direct: bool = True, own_plugin: bool = False) -> str:
    suffix = "" if stack == "local" else f" --stack {stack}"
    connect = "" if direct else CONNECT.format(stack=suffix)
    cli = "sudo kube-ha" if os.environ.get("SUDO_USER") else "kube-ha"
    template = LOCAL_NEXT if local else CLOUD_NEXT
    steps = template.format(kubeconfig=kubeconfig, stack=suffix, connect=connect, cli=cli)
    return OWN_PLUGIN + steps if own_plugin else steps


def preview(engine: Engine) -> int:
    """Show what an update would change and which policies it would violate.

    Raises:
        RefusedError: The stack would use a publicly known passphrase.
        EngineError: A mandatory policy is violated, or the program fails.
    """
    refuse_known_passphrase(engine)
    engine.select()
    with given_up.volumes_released(engine):
        engine.run("preview", "--diff", "--policy-pack", "policy", "--stack", engine.stack)
    return 0


def refuse_known_passphrase(engine: Engine) -> None:
    """Raise `RefusedError` if the stack's secrets would be encrypted with a publicly known passphrase.

    The program checks this too, but too late: selecting a stack already creates it with the current passphrase.
    """
    file = engine.repository / "stacks" / f"Pulumi.{engine.stack}.yaml"
    config = state_secrets.read(file).get("config") or {}
    service = engine.env.get("PULUMI_BACKEND_URL", "").startswith("http")
    try:
        state_secrets.check(engine.stack, config, file, engine.env, service=service)
    except SettingsError as error:
        raise RefusedError(f"stack {engine.stack}: {error}") from None
