"""`kube-ha connect`: opens a tunnel from the workstation to a private API server."""

import threading

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.access.api_access import explain_remote_kubectl, forwarding, is_local
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.access.tunnel import Tunnel, preferred_port
from kube_ha.toolchain.progress import console, print_info


def connect(engine: Engine) -> int:
    """Open the tunnel, print how to use it, and keep it open until Ctrl-C."""
    text, path = kubeconfig.admin_kubeconfig(engine), kubeconfig.kubeconfig_path(engine.stack, engine.cluster)
    usage = f"  export KUBECONFIG={path}\n  kubectl get nodes"
    if is_local(engine) or kubeconfig.is_api_reachable(text):
        kubeconfig.write_private(path, text)
        print_info(f"the API of {engine.cluster} is reachable from here:\n{usage}")
        return 0
    if explain_remote_kubectl(engine, text):
        return 0

    def report(message: str) -> None:
        print_info(f"{engine.stack}: {message}")

    tunnel = Tunnel(text, forwarding(engine, text), preferred_port(engine.cluster), report)
    console.print(f"connecting to the API of {engine.cluster} …")
    try:
        with tunnel:
            kubeconfig.save_reachable(engine, path, text, tunnel.kubeconfig)
            print_info(f"In another terminal:\n{usage}\nPress Ctrl-C to close the tunnel.")
            threading.Event().wait()
    except KeyboardInterrupt:
        console.print(f"\ntunnel closed. To open it again, run `kube-ha connect --stack {engine.stack}`")
    return 0
