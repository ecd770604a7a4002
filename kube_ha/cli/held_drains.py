"""Name the PodDisruptionBudgets that keep a cordoned Node from being drained."""

import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.toolchain.progress import print_info

SUBJECT: Final = "PodDisruptionBudget"
NEXT_STEP: Final = "Add a replica or relax the budget. Otherwise the pods are stopped when the drain's time limit ends"
POLL_SECONDS: Final = 5.0
OPERATORS: Final = {"In": "{} in ({})", "NotIn": "{} notin ({})", "Exists": "{}", "DoesNotExist": "!{}"}


def find(kubectl: Kubectl, nodes: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a message for each budget that allows no eviction and covers a pod on a cordoned Node."""
    cordoned = {node["metadata"]["name"] for node in nodes if node.get("spec", {}).get("unschedulable")}
    if not cordoned:
        return []
    messages = []
    for budget in kubectl.get_raw("/apis/policy/v1/poddisruptionbudgets")["items"]:
        status, selector = budget.get("status", {}), budget["spec"].get("selector")
        if status.get("disruptionsAllowed") or selector is None:
            continue
        namespace, query = budget["metadata"]["namespace"], urlencode({"labelSelector": label_selector(selector)})
        pods = kubectl.get_raw(f"/api/v1/namespaces/{namespace}/pods?{query}")["items"]
        held = [pod for pod in pods if pod["spec"].get("nodeName") in cordoned and must_be_evicted(pod)]
        if held:
            messages.append(
                f"{SUBJECT} {namespace}/{budget['metadata']['name']} holds the drain of"
                f" {', '.join(sorted({pod['spec']['nodeName'] for pod in held}))}: it allows no eviction"
                f" (healthy pods: {status.get('currentHealthy', 0)}, required: {status.get('desiredHealthy', 0)})"
            )
    return messages


def must_be_evicted(pod: Mapping[str, Any]) -> bool:
    metadata = pod["metadata"]
    stays = any(owner["kind"] in ("DaemonSet", "Node") for owner in metadata.get("ownerReferences", ()))
    return not (stays or "deletionTimestamp" in metadata or pod["status"].get("phase") in ("Succeeded", "Failed"))


def label_selector(selector: Mapping[str, Any]) -> str:
    terms = [f"{key}={value}" for key, value in selector.get("matchLabels", {}).items()]
    for term in selector.get("matchExpressions", ()):
        terms.append(OPERATORS[term["operator"]].format(term["key"], ",".join(term.get("values", ()))))
    return ",".join(terms)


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
