"""Warn in a preview about the workloads that a stricter `podSecurity` setting would refuse."""

from collections.abc import Callable
from typing import Final

from kube_ha.node.base.machine import PodSecurity
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.checks import refused_workloads
from kube_ha.operations.cluster import Cluster
from kube_ha.toolchain.progress import warn

NEEDS_CONFIRMATION: Final = "the Pod Security level"
"""Start of the program's warnings that the user must see before the update."""


def preview(cluster: Cluster, default: PodSecurity, report: Callable[[str], object]) -> None:
    """Never raise, because a CI pipeline may have no access to the API."""
    heading = f"{NEEDS_CONFIRMATION} {default.level}"
    try:
        with cluster.kubectl() as kubectl:
            lines = refused_workloads.find(kubectl, default)
    except RefusedError as error:
        warn(f"{heading} may refuse running workloads, which could not be listed: {error}")
        return
    if not lines:
        report(f"Pod Security level {default.level} accepts all current workloads")
        return
    advice = (
        "Running pods keep running, but cannot be replaced. Change these workloads, or add their namespaces to"
        " podSecurity.exemptNamespaces."
    )
    listed = "".join(f"  {line}\n" for line in lines)
    warn(f"{heading} would refuse the pods of these workloads:\n{listed}{advice}")
