"""Ask workers to apply a configuration. Workers have no agent, so requests and results are stored on their Nodes."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import METADATA, local_kubectl
from kube_ha.node.kubernetes.host_configuration import DEFAULT, ERROR, LABEL, REQUEST
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL

BATCH_SHARE: Final = 0.1
"""Largest share of a worker group that restarts its kubelets at the same time."""


@dataclass(frozen=True)
class Plan:
    ask: Sequence[str] = ()
    """Names of the workers to send the request to now."""
    pending: Sequence[str] = ()
    """Names of the workers that have not applied the configuration yet."""
    failure: tuple[str, str] | None = None
    """Name and error message of a worker that rejected the configuration."""
    group: str = field(default="", compare=False)
    """Name of the group of the workers in `ask`."""
    have_defaults: bool = field(default=False, compare=False)
    """Whether the outdated workers of that group have never applied a configuration."""


def plan(workers: Sequence[nodes.Node], digest: str, request: str) -> Plan:
    """Decide which workers apply the configuration next. Every control plane node gets the same result.

    Groups follow one another. A group starts with one worker, and never has more workers in progress than done. A
    worker that is not Ready is skipped, unless it was already asked, because the configuration may be the cause.
    """
    outdated = sorted(
        (node for node in workers if node["metadata"]["labels"][LABEL] != digest),
        key=lambda node: (_group(node), nodes.name(node)),
    )
    asked = [node for node in outdated if _annotation(node, REQUEST) == request]
    for node in asked:
        if _annotation(node, ERROR).startswith(f"{request} "):
            return Plan(failure=(nodes.name(node), _annotation(node, ERROR).partition(" ")[2]))
    waiting = [node for node in outdated if node not in asked and nodes.ready(node)]
    pending = [*asked, *waiting]
    if not pending:
        return Plan()
    group = _group(pending[0])
    size = sum(_group(node) == group for node in workers)
    done = size - sum(_group(node) == group for node in outdated)
    room = max(1, min(done, int(BATCH_SHARE * size))) - len(asked)
    next_names = [nodes.name(node) for node in waiting if _group(node) == group][: max(room, 0)]
    have_defaults = all(node["metadata"]["labels"][LABEL] == DEFAULT for node in outdated if _group(node) == group)
    return Plan(
        ask=next_names, pending=[nodes.name(node) for node in pending], group=group, have_defaults=have_defaults
    )


def advance(context: Context) -> Plan:
    """Ask the next workers to apply the same revision as this node. Raises `ReadError` and `KubectlError`."""
    result = read_plan(context)
    ask(context, result.ask)
    return result


def read_plan(context: Context) -> Plan:
    kubectl, digest = local_kubectl(context, 5), context.configuration.workers
    first = kubectl.read("/api/v1/nodes", accept=METADATA, labelSelector=f"{LABEL},{LABEL}!={digest}")
    if not (first or {}).get("items"):
        return Plan()
    return plan(kubectl.read_items("/api/v1/nodes", labelSelector=LABEL), digest, _request(context))


def ask(context: Context, names: Sequence[str]) -> None:
    if names:
        patch = json.dumps({"metadata": {"annotations": {REQUEST: _request(context)}}})
        local_kubectl(context, 5)("patch", "nodes", *names, "--type=merge", f"--patch={patch}")


def _request(context: Context) -> str:
    return f"{context.configuration.workers}/{context.configuration.revision}"


def _group(node: nodes.Node) -> str:
    return str(node["metadata"]["labels"].get(GROUP_LABEL, ""))


def _annotation(node: nodes.Node, key: str) -> str:
    return str(node["metadata"].get("annotations", {}).get(key, ""))
