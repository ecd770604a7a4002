"""Which version of Kubernetes a stack was told to run, and which one each machine has."""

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
    """The facts from a stack's state."""

    declared: Mapping[str, Any]
    """By its control plane, when its last `up` began."""
    before: Mapping[str, Any]
    """Remembered by the last `up` that ended."""

    @classmethod
    def of(cls, engine: Engine) -> Self:
        """Raises `RefusedError` where the stack is not up."""
        resources = engine.resources()
        plane = declared(resources)
        if plane is None:
            raise RefusedError(f"stack {engine.stack} is not up: make up STACK={engine.stack}")
        return cls(plane, {VERSION: plane[VERSION], **remembered(resources)})

    @property
    def managed(self) -> bool:
        """Whether the cloud runs the control plane."""
        return self.declared.get("controlPlane") == Management.MANAGED

    @property
    def control_plane(self) -> str:
        """The version of control plane nodes."""
        return str(self.declared[VERSION])

    @property
    def workers(self) -> str:
        """The version of groups of workers."""
        return str(self.before.get(WORKERS) or self.before[VERSION])


@dataclass(frozen=True)
class Running:
    """Node → version of its kubelet, which on a control plane node is that of its API server."""

    control_plane: Mapping[str, str]
    grouped: Mapping[str, str]
    """Workers that the stack replaces."""
    others: Mapping[str, str]
    """Workers that their user replaces."""
    unready: frozenset[str]

    @classmethod
    def of(cls, found: Iterable[nodes.Node]) -> Self:
        """From the cluster's Nodes."""
        found = list(found)

        def versions(kind: Callable[[nodes.Node], bool]) -> dict[str, str]:
            return {nodes.name(node): nodes.version(node).removeprefix("v") for node in found if kind(node)}

        return cls(
            control_plane=versions(nodes.has_agent),
            grouped=versions(lambda node: not nodes.has_agent(node) and is_grouped(node)),
            others=versions(lambda node: not nodes.has_agent(node) and not is_grouped(node)),
            unready=frozenset(nodes.name(node) for node in found if not nodes.ready(node)),
        )

    @property
    def replaced(self) -> dict[str, str]:
        """All that the stack replaces."""
        return {**self.control_plane, **self.grouped}

    def behind(self, told: Told) -> dict[str, str]:
        """Machines that have another version than they were told to have, with theirs."""
        late = {name: version for name, version in self.control_plane.items() if version != told.control_plane}
        return late | {name: version for name, version in self.grouped.items() if version != told.workers}

    def left(self, told: Told) -> dict[str, str]:
        """The same, and those that do not serve yet."""
        unready = {name: "not Ready" for name in self.replaced if name in self.unready}
        return {**unready, **self.behind(told), **self.missing(told)}

    def missing(self, told: Told) -> dict[str, str]:
        """Control plane nodes that have no Node: in a cloud it goes with its machine."""
        count = len(told.declared["masters"]) - len(self.control_plane)
        return {"control plane nodes": f"{count} missing"} if count > 0 else {}


def running(engine: Engine) -> Running:
    """The versions that machines run. Raises `RefusedError` if the API does not answer."""
    with administrator(engine) as kubectl:
        return Running.of(kubectl.get("nodes")["items"])


def is_grouped(node: nodes.Node) -> bool:
    """Whether a worker is of one of the stack's groups."""
    return GROUP_LABEL in node["metadata"].get("labels", {})


def unfinished(told: Told, now: Running) -> bool:
    """Whether the last change of the version has not reached every machine."""
    return told.workers != told.control_plane or told.control_plane != told.before[VERSION] or bool(now.behind(told))


def involved(told: Told, now: Running) -> tuple[str, ...]:
    """All versions that the stack has or was told to have; where it comes from is first."""
    return (told.before[VERSION], told.workers, *now.replaced.values(), told.control_plane)


def origin(told: Told, now: Running, target: str) -> str:
    """The version that a stack leaves for another; the same where it has no other."""
    return next((version for version in involved(told, now) if version != target), target)


def refuse_too_early(engine: Engine) -> None:
    """Keep a second `up` from overtaking the first: in a cloud, groups of control plane nodes and of workers do not
    wait for each other. Nothing is said of a cluster whose API does not answer: an `up` may be what repairs it.

    Raises:
        RefusedError: this `up` would begin the second step of an upgrade while the first is under way.
    """
    if not remembered(engine.resources()):
        return
    told, settings = Told.of(engine), configuration.settings(engine)
    if told.managed or settings.cloud is Cloud.LOCAL or not settings.workers or told.before[VERSION] == told.workers:
        return
    target = kept(settings, told.before).kubernetes_version
    try:
        now = running(engine)
    except RefusedError:
        return
    first = {told.before[VERSION]: now.control_plane, told.workers: now.grouped}.get(target, {})
    if late := [f"{name} ({version})" for name, version in first.items() if version != target]:
        raise RefusedError(
            f"stack {engine.stack} was not changed: {', '.join(late)} must have {target} first, as no kubelet may be"
            f" newer than an API server. This waits, and goes on: make upgrade STACK={engine.stack} TO={target}"
        )
