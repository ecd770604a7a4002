"""The Kubernetes versions that a stack's state declares, and the versions that its nodes actually run."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Self

from kube_ha.cli import configuration
from kube_ha.cli.deletion import declared, remembered
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.way_in import administrator
from kube_ha.components.registry import Cloud, Management
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.settings.kubernetes_version import VERSION, WORKERS, kept


@dataclass(frozen=True)
class Told:
    declared: Mapping[str, Any]
    """The control plane's declaration from the most recently started update."""
    before: Mapping[str, Any]
    """The settings saved by the last complete update."""

    @classmethod
    def of(cls, engine: Engine) -> Self:
        resources = engine.resources()
        declaration = declared(resources)
        if declaration is None:
            raise RefusedError(f"stack {engine.stack} is not deployed. Run `kube-ha up --stack {engine.stack}` first")
        return cls(declaration, {VERSION: declaration[VERSION], **remembered(resources)})

    @property
    def managed(self) -> bool:
        return self.declared.get("controlPlane") == Management.MANAGED

    @property
    def control_plane(self) -> str:
        return str(self.declared[VERSION])

    @property
    def workers(self) -> str:
        return str(self.before.get(WORKERS) or self.before[VERSION])


@dataclass(frozen=True)
class Running:
    """Kubelet versions by Node name. On a control plane node, the API server has the same version as the kubelet."""

    control_plane: Mapping[str, str]
    grouped: Mapping[str, str]
    """Workers in the stack's worker groups."""
    others: Mapping[str, str]
    """Workers that the user joined and must replace manually."""
    unready: frozenset[str]

    @classmethod
    def of(cls, found: Iterable[nodes.Node]) -> Self:
        found = list(found)

        def versions(predicate: Callable[[nodes.Node], bool]) -> dict[str, str]:
            return {nodes.name(node): nodes.version(node).removeprefix("v") for node in found if predicate(node)}

        return cls(
            control_plane=versions(nodes.has_agent),
            grouped=versions(lambda node: not nodes.has_agent(node) and is_grouped(node)),
            others=versions(lambda node: not nodes.has_agent(node) and not is_grouped(node)),
            unready=frozenset(nodes.name(node) for node in found if not nodes.ready(node)),
        )

    @property
    def replaced(self) -> dict[str, str]:
        """All nodes that the stack replaces during an upgrade."""
        return {**self.control_plane, **self.grouped}

    def behind(self, told: Told) -> dict[str, str]:
        """Return the nodes that do not run their desired version, with their actual version."""
        outdated = {name: version for name, version in self.control_plane.items() if version != told.control_plane}
        return outdated | {name: version for name, version in self.grouped.items() if version != told.workers}

    def left(self, told: Told) -> dict[str, str]:
        """Return the nodes that are outdated, not Ready or missing, with the reason."""
        unready = {name: "not Ready" for name in self.replaced if name in self.unready}
        return {**unready, **self.behind(told), **self.missing(told)}

    def missing(self, told: Told) -> dict[str, str]:
        """Count the control plane nodes without a Node object. In a cloud, a Node is deleted with its machine."""
        count = len(told.declared["masters"]) - len(self.control_plane)
        return {"control plane nodes": f"{count} missing"} if count > 0 else {}


def running(engine: Engine) -> Running:
    with administrator(engine) as kubectl:
        return Running.of(kubectl.get("nodes")["items"])


def is_grouped(node: nodes.Node) -> bool:
    return GROUP_LABEL in node["metadata"].get("labels", {})


def unfinished(told: Told, now: Running) -> bool:
    """Return whether the last version change has not yet reached every machine."""
    return told.workers != told.control_plane or told.control_plane != told.before[VERSION] or bool(now.behind(told))


def involved(told: Told, now: Running) -> tuple[str, ...]:
    """Return all desired and actual versions, starting with the version of the last complete update."""
    return (told.before[VERSION], told.workers, *now.replaced.values(), told.control_plane)


def origin(told: Told, now: Running, target: str) -> str:
    """Return the version that the stack is moving away from, or `target` if there is no other version."""
    return next((version for version in involved(told, now) if version != target), target)


def refuse_too_early(engine: Engine) -> None:
    """Prevent an update from starting the second step of an upgrade before the first step is complete.

    In a cloud, control plane nodes and worker groups do not wait for each other. The check is skipped if the API is
    unreachable, because the update may be the repair.

    Raises:
        RefusedError: The first step is still in progress.
    """
    if not remembered(engine.resources()):
        return
    desired, settings = Told.of(engine), configuration.settings(engine)
    if (
        desired.managed
        or settings.cloud is Cloud.LOCAL
        or not settings.workers
        or desired.before[VERSION] == desired.workers
    ):
        return
    target = kept(settings, desired.before).kubernetes_version
    try:
        actual = running(engine)
    except RefusedError:
        return
    first = {desired.before[VERSION]: actual.control_plane, desired.workers: actual.grouped}.get(target, {})
    if outdated := [f"{name} ({version})" for name, version in first.items() if version != target]:
        raise RefusedError(
            f"stack {engine.stack} was not changed: {', '.join(outdated)} must run {target} first, because a"
            " kubelet must not be newer than the API server. To wait for them and then continue, run"
            f" `kube-ha upgrade --stack {engine.stack} --to {target}`"
        )
