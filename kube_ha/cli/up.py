"""`make up`: the stack, then what the user needs to go on. `make preview`: what that would change."""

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
  eval "$(make -s env)"
  export KUBECONFIG={kubeconfig}
  kubectl get pods --all-namespaces
  {make} machines{stack}
  {make} kill MACHINE=master-1{stack}     it comes back by itself
  {make} cut ZONE=zone-a{stack}           then: {make} heal{stack}
  {make} drill{stack}
  {make} down{stack}"""
CLOUD_NEXT = """\
Try next:
{connect}  export KUBECONFIG={kubeconfig}
  kubectl get pods --all-namespaces
  make preview{stack}"""
OWN_PLUGIN = "Nodes are NotReady until a network plugin of yours runs on them: docs/networking.md\n\n"
DNS_ENDPOINT = ".gke.goog"
CONNECT = "  make connect{stack}     in another terminal: forwards its private API until Ctrl-C\n"


def up(engine: Engine) -> int:
    """Bring the stack up and say how to use it; the exit status."""
    refuse_known_passphrase(engine)
    check.refuse(engine)
    interrupted.release_lock(engine)
    engine.select()
    local_machines.refuse_lost(engine)
    interrupted.forget_creates(engine)
    authorities.check(engine)
    refuse_too_early(engine)
    balancer.remind(engine)
    before = engine.resources()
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
    node_identities.guard(engine, before)
    if invoked(engine, path):
        return 0
    direct, status = look(engine, path)
    resources = engine.resources()
    own_plugin = (deletion.declared(resources) or {}).get("networkPlugin") == "none"
    steps = next_steps(engine.stack, path, local=deletion.is_local(resources), direct=direct, own_plugin=own_plugin)
    say("\n" + steps)
    return status


def judge(engine: Engine) -> None:
    """Preview the stack with the policy pack, whose rules over a whole stack an `up` asks at its end: too late.

    Raises:
        EngineError: a mandatory rule is broken, or the program itself fails; what was wrong is shown.
    """
    with step("policies"):
        told = engine.told("preview", "--policy-pack", "policy", "--suppress-outputs", "--stack", engine.stack)
    if told.returncode != 0:
        say(told.stdout + told.stderr)
        raise EngineError(f"stack {engine.stack} was not changed: fix the errors or policy violations above")


def invoked(engine: Engine, path: Path) -> bool:
    """Whether the way in is the cloud's own kubectl, of which everything has been said then."""
    try:
        return invoke(engine, path.read_text())
    except RefusedError as error:
        say(f"the stack is up, but its API has private addresses: {error}")
        return True


def look(engine: Engine, path: Path) -> tuple[bool, int]:
    """Show the Nodes, if there is a way to the API from here; whether it is direct, and the exit status."""
    text = path.read_text()
    try:
        with opened(engine) as reached:
            write_private(path, reached)
            if endpoint(reached)[0].endswith(DNS_ENDPOINT):
                console.print("access      GKE's DNS endpoint, for those whom IAM allows\n")
            nodes = subprocess.run([binary("kubectl"), "--kubeconfig", path, "get", "nodes"], check=False)
            return reached == text, nodes.returncode or add_ons.complete(engine, Kubectl(str(path)))
    except RefusedError as error:
        # The stack is up all the same: its cloud has found its masters.
        say(f"{seen(engine)}this machine cannot reach its API yet: {error}")
        return False, 0


def next_steps(stack: str, kubeconfig: Path, *, local: bool, direct: bool = True, own_plugin: bool = False) -> str:
    """The next steps, as commands that can be copied."""
    suffix = "" if stack == "local" else f" STACK={stack}"
    connect = "" if direct else CONNECT.format(stack=suffix)
    make = "sudo make" if os.environ.get("SUDO_USER") else "make"
    template = LOCAL_NEXT if local else CLOUD_NEXT
    steps = template.format(kubeconfig=kubeconfig, stack=suffix, connect=connect, make=make)
    return OWN_PLUGIN + steps if own_plugin else steps


def preview(engine: Engine) -> int:
    """Show what an `up` would change, and which policies it would break; the exit status.

    Raises:
        RefusedError: its keys would be under a passphrase that everybody knows.
        EngineError: the program fails, or a mandatory policy is broken; what was wrong is shown.
    """
    refuse_known_passphrase(engine)
    engine.select()
    with given_up.volumes_released(engine):
        engine.run("preview", "--diff", "--policy-pack", "policy", "--stack", engine.stack)
    return 0


def refuse_known_passphrase(engine: Engine) -> None:
    """The program's own check, made first: a stack that is selected is made, under whatever passphrase.

    Raises:
        RefusedError: the keys would be readable by everybody who reads the state.
    """
    file = engine.repository / "stacks" / f"Pulumi.{engine.stack}.yaml"
    config = state_secrets.read(file).get("config") or {}
    service = engine.env.get("PULUMI_BACKEND_URL", "").startswith("http")
    try:
        state_secrets.check(engine.stack, config, file, engine.env, service=service)
    except SettingsError as error:
        raise RefusedError(f"stack {engine.stack}: {error}") from None
