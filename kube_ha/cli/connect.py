"""`kube-ha connect`: opens a tunnel from the workstation to a private API server."""

import threading

from kube_ha.cli import kubeconfig
from kube_ha.cli.engine import Engine
from kube_ha.cli.way_in import Way, forwarding, invoke, is_local, preferred_port
from kube_ha.toolchain.progress import console, say


def connect(engine: Engine) -> int:
    """Open the tunnel, print how to use it, and keep it open until Ctrl-C.

    Raises:
        RefusedError: The tunnel cannot be opened.
    """
    text, path = kubeconfig.of(engine), kubeconfig.kubeconfig_path(engine.stack, engine.cluster)
    usage = f"  export KUBECONFIG={path}\n  kubectl get nodes"
    if is_local(engine) or kubeconfig.answers(text):
        kubeconfig.write_private(path, text)
        say(f"the API of {engine.cluster} is reachable from here:\n{usage}")
        return 0
    if invoke(engine, text):
        return 0

    def report(message: str) -> None:
        say(f"{engine.stack}: {message}")

    tunnel = Way(text, forwarding(engine, text), preferred_port(engine.cluster), report)
    console.print(f"connecting to the API of {engine.cluster} …")
    try:
        with tunnel:
            kubeconfig.write_private(path, tunnel.kubeconfig)
            say(f"In another terminal:\n{usage}\nPress Ctrl-C to close the tunnel.")
            threading.Event().wait()
    except KeyboardInterrupt:
        console.print(f"\ntunnel closed. To open it again, run `kube-ha connect --stack {engine.stack}`")
    return 0
