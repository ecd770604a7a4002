"""Name the PodDisruptionBudgets that keep a cordoned Node from being drained."""

import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades import evictions
from kube_ha.toolchain.progress import print_info

SUBJECT: Final = "PodDisruptionBudget"
NEXT_STEP: Final = "Otherwise the pods are stopped when the drain's time limit ends"
POLL_SECONDS: Final = 5.0


def find(kubectl: Kubectl, nodes: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a message, with the fix, for each budget that blocks the eviction of a pod on a cordoned Node.

    Raises:
        RefusedError: No such budget was found, but some pods could not be checked.
    """
    cordoned = sorted(node["metadata"]["name"] for node in nodes if node.get("spec", {}).get("unschedulable"))
    if not cordoned:
        return []
    result = evictions.check(kubectl, kubectl.get_raw("/apis/policy/v1/poddisruptionbudgets")["items"], cordoned)
    if result.gaps and not result.blocked:
        raise RefusedError(result.gaps[0])
    messages = []
    for blocked in result.blocked:
        reason, fix = evictions.explain(blocked)
        names = blocked.budget_names
        subject = f"{SUBJECT}s {names} hold" if len(blocked.budgets) > 1 else f"{SUBJECT} {names} holds"
        messages.append(f"{subject} the drain of {', '.join(sorted(blocked.nodes))}: {reason}. {fix}")
    return messages


@contextmanager
def reported(kubeconfig: Path) -> Iterator[None]:
    """Print each held drain once while the block runs. Do nothing if the API is not reachable with `kubeconfig`."""
    stopped, kubectl = threading.Event(), Kubectl(str(kubeconfig))

    def watch() -> None:
        printed: set[str] = set()
        while not stopped.wait(POLL_SECONDS) and kubeconfig.is_file():
            with suppress(RefusedError):
                nodes = kubectl.get_raw("/api/v1/nodes?fieldSelector=spec.unschedulable=true")["items"]
                for message in sorted(set(find(kubectl, nodes)) - printed):
                    print_info(f"warning: {message}. {NEXT_STEP}")
                    printed.add(message)

    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        stopped.set()
