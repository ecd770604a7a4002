"""The Kubernetes versions that a stack's state declares, and the versions that its nodes actually run."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Self

from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.operations.base.stack_state import is_managed
from kube_ha.settings.state.records import Declaration, Saved
from kube_ha.settings.versions.kubernetes_version import VERSION, WORKERS


@dataclass(frozen=True)
class DeclaredVersions:
    declaration: Declaration
    """Inputs of the ControlPlane component from the most recent Pulumi update, even if it did not finish."""
    saved: Saved
    """The stack settings that the last complete Pulumi update saved in the state."""

    @property
    def managed(self) -> bool:
        return is_managed(self.declaration)

    @property
    def control_plane(self) -> str:
        return str(self.declaration[VERSION])

    @property
    def workers(self) -> str:
        return str(self.saved.get(WORKERS) or self.saved[VERSION])


@dataclass(frozen=True)
class NodeVersions:
    """Kubelet versions by Node name. On a control plane node, the API server has the same version as the kubelet."""

    control_plane: Mapping[str, str]
    grouped: Mapping[str, str]
    """Maps the name of each worker in the stack's worker groups to its kubelet version."""
    ungrouped: Mapping[str, str]
    """Maps the name of each manually joined worker to its kubelet version. An upgrade does not replace these workers.
    """
    unready: frozenset[str]

    @classmethod
    def from_nodes(cls, cluster_nodes: Iterable[nodes.Node], absent: Collection[str] = ()) -> Self:
        cluster_nodes = [node for node in cluster_nodes if nodes.name(node) not in absent]

        def versions(predicate: Callable[[nodes.Node], bool]) -> dict[str, str]:
            return {
                nodes.name(node): nodes.version(node).removeprefix("v") for node in cluster_nodes if predicate(node)
            }

        return cls(
            control_plane=versions(nodes.has_agent),
            grouped=versions(lambda node: not nodes.has_agent(node) and is_grouped(node)),
            ungrouped=versions(lambda node: not nodes.has_agent(node) and not is_grouped(node)),
            unready=frozenset(nodes.name(node) for node in cluster_nodes if not nodes.ready(node)),
        )

    @property
    def stack_owned(self) -> dict[str, str]:
        """Maps the name of each node that an upgrade replaces to its kubelet version.

        These nodes are the control plane nodes and the workers in worker groups.
        """
        return {**self.control_plane, **self.grouped}

    def outdated(self, desired: DeclaredVersions) -> dict[str, str]:
        outdated = {name: version for name, version in self.control_plane.items() if version != desired.control_plane}
        return outdated | {name: version for name, version in self.grouped.items() if version != desired.workers}

    def remaining(self, desired: DeclaredVersions) -> dict[str, str]:
        """Return the nodes that an upgrade is still waiting for, as a map from node name to reason.

        The reason is that the node runs an old version, is not Ready, or is missing.
        """
        unready = {name: "not Ready" for name in self.stack_owned if name in self.unready}
        return {**unready, **self.outdated(desired), **self.missing(desired)}

    def missing(self, desired: DeclaredVersions) -> dict[str, str]:
        """Report how many control plane nodes have no Node object.

        The result looks like `{"control plane nodes": "2 missing"}`, and is empty if none is missing. In a cloud, a
        Node object is absent while its machine is being replaced.
        """
        count = len(desired.declaration["masters"]) - len(self.control_plane)
        return {"control plane nodes": f"{count} missing"} if count > 0 else {}


def is_grouped(node: nodes.Node) -> bool:
    return GROUP_LABEL in node["metadata"].get("labels", {})


def is_unfinished(desired: DeclaredVersions, actual: NodeVersions) -> bool:
    """Return whether the last version change has not yet reached every machine."""
    return (
        desired.workers != desired.control_plane
        or desired.control_plane != desired.saved[VERSION]
        or bool(actual.outdated(desired))
    )
