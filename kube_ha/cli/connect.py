"""`make connect`: a way from this desk to the private API of a stack, for as long as it runs."""

import threading

from kube_ha.cli import kubeconfig
from kube_ha.cli.engine import Engine
from kube_ha.cli.way_in import Way, forwarding, invoke, is_local, preferred_port
from kube_ha.toolchain.progress import console, say


def connect(engine: Engine) -> int:
    """Open it, say how to use it, and keep it open until Ctrl-C; the exit status.

    Raises:
        RefusedError: there is none; says what is missing.
    """
    text, path = kubeconfig.of(engine), kubeconfig.kubeconfig_path(engine.stack, engine.cluster)
    use = f"  export KUBECONFIG={path}\n  kubectl get nodes"
    if is_local(engine) or kubeconfig.answers(text):
        kubeconfig.write_private(path, text)
        say(f"the API of {engine.cluster} is reachable from here:\n{use}")
        return 0
    if invoke(engine, text):
        return 0

    def tell(news: str) -> None:
        say(f"{engine.stack}: {news}")

    way = Way(text, forwarding(engine, text), preferred_port(engine.cluster), tell)
    console.print(f"connecting to the API of {engine.cluster} …")
    try:
        with way:
            kubeconfig.write_private(path, way.kubeconfig)
            say(f"In another terminal:\n{use}\nCtrl-C ends it.")
            threading.Event().wait()
    except KeyboardInterrupt:
        console.print(f"\nclosed; again: make connect STACK={engine.stack}")
    return 0
