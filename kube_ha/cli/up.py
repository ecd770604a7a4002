"""`make up`: the stack, then what the user needs to go on."""

import subprocess
from pathlib import Path

from kube_ha.cli import (
    add_ons,
    authorities,
    balancer,
    balancers_given_up,
    check,
    deletion,
    known_passphrase,
    leftovers,
    local_machines,
    members_given_up,
    pending,
    stale_lock,
    upgrade_order,
)
from kube_ha.cli.azure import node_identities
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.kubeconfig import endpoint, kubeconfig_path, write_private
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.way_in import invoke, opened, seen
from kube_ha.toolchain.cache import binary
from kube_ha.toolchain.progress import console, say, step

LOCAL_NEXT = """\
Try next:
  export KUBECONFIG={kubeconfig}
  kubectl get pods --all-namespaces
  make machines{stack}
  make kill MACHINE=master-1{stack}     it comes back by itself
  make cut ZONE=zone-a{stack}           then: make heal{stack}
  make drill{stack}
  make down{stack}"""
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
    known_passphrase.check(engine)
    check.refuse(engine)
    stale_lock.release(engine)
    engine.select()
    local_machines.refuse_lost(engine)
    pending.forget(engine)
    authorities.check(engine)
    upgrade_order.refuse_too_early(engine)
    balancer.remind(engine)
    before = engine.resources()
    with members_given_up.released(engine):
        judge(engine)
        balancers_given_up.unlock(engine)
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
    """What to try next, as commands that can be copied."""
    suffix = "" if stack == "local" else f" STACK={stack}"
    connect = "" if direct else CONNECT.format(stack=suffix)
    steps = (LOCAL_NEXT if local else CLOUD_NEXT).format(kubeconfig=kubeconfig, stack=suffix, connect=connect)
    return OWN_PLUGIN + steps if own_plugin else steps
