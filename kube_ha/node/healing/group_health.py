"""Judge the instances of a machine group, and choose the instances to admit, test or replace. Does no I/O."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.node.base.cloud import Group, GroupInstance, Stage
from kube_ha.node.base.timeouts import LAUNCH_SECONDS, OUTDATED_LAUNCH_SECONDS
from kube_ha.node.healing.group_report import GroupStatus
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.nodes import Node

OVERDUE_SECONDS: Final = LAUNCH_SECONDS - 120
"""Time after which a new instance is reported as failed. The cloud has not terminated the instance yet."""
MAX_REASONS: Final = 5


@dataclass(frozen=True)
class GroupView:
    group: Group
    nodes: Mapping[str, Node]
    """Maps instance IDs to Nodes."""
    own_plugin: bool = False
    """Whether the user installs the network plugin, which a worker may then lack."""

    def problem(self, instance: GroupInstance) -> str:
        """Return why an instance does not work, or an empty string. A running agent reports its own problems."""
        if not self.group.is_workers:
            return "its agent has not started" if instance.stage is Stage.STARTING else ""
        if (node := self.nodes.get(instance.id)) is None:
            return "it has not joined the cluster"
        if nodes.condition_status(node, nodes.NETWORK_UNAVAILABLE) == "True":
            return f"its Node {nodes.name(node)} has no pod network"
        is_under_repair = instance.stage is Stage.SERVING and node["spec"].get("unschedulable")
        if nodes.ready(node) or is_under_repair or self.awaits_plugin(instance):
            return ""
        return f"its Node {nodes.name(node)} is not Ready: {nodes.why_not_ready(node)}"

    def awaits_plugin(self, instance: GroupInstance) -> bool:
        """Return whether a worker lacks the user's network plugin, and would not replace a worker that has it."""
        return self.own_plugin and nodes.lacks_network(self.nodes[instance.id]) and self.predecessor() is None

    def predecessor(self) -> Node | None:
        """Return the Ready Node of an outdated worker, which shows the checks that passed before the update."""
        old = (self.nodes.get(entry.id) for entry in self._at(Stage.SERVING) if entry.is_outdated)
        return next((node for node in old if node and nodes.ready(node)), None)

    def not_started(self) -> list[GroupInstance]:
        """Return the instances that do not work and have never worked, as far as the cloud and the Nodes show."""
        unregistered = (entry for entry in self._at(Stage.SERVING) if entry.id not in self.nodes)
        return list(filter(self.problem, (*self._at(Stage.STARTING), *unregistered)))

    def to_admit(self) -> list[GroupInstance]:
        """Return the workers that have joined, and that wait to enter service."""
        return [entry for entry in self._at(Stage.STARTING) if not self.problem(entry)]

    def to_replace(self, waited: Mapping[str, float]) -> list[GroupInstance]:
        """Return the instances to replace now. `waited` has the seconds for which each has not started.

        The cloud itself abandons a starting instance after `LAUNCH_SECONDS`. A worker in service may still run pods, so
        such workers are replaced one at a time, and only while their replacements join.
        """
        if starting := self._at(Stage.STARTING):
            return [
                entry for entry in starting if entry.is_outdated and waited.get(entry.id, 0) > OUTDATED_LAUNCH_SECONDS
            ]
        serving = self._at(Stage.SERVING)
        if len(serving) < max(self.group.size, len(self.group.instances)):
            return []
        return [entry for entry in serving if waited.get(entry.id, 0) > LAUNCH_SECONDS][:1]

    def status(self, before: GroupStatus | None, waited: Mapping[str, float]) -> GroupStatus:
        group = self.group
        if before is None or (before.template, before.types) != (group.template, group.types):
            before = GroupStatus(template=group.template, types=group.types)
        draining = (entry for entry in self._at(Stage.LEAVING) if entry.is_outdated and entry.id in self.nodes)
        relevant = [*self._at(Stage.STARTING), *self._at(Stage.SERVING), *draining]
        # The instances that merely wait for their turn come last.
        relevant.sort(key=lambda entry: (entry.is_outdated and entry.stage is Stage.SERVING, entry.id))
        reasons = {entry: reason for entry in relevant if (reason := self._reason(entry))}
        ready = len(relevant) - len(reasons)
        overdue = (entry for entry in reasons if not entry.is_outdated and waited.get(entry.id, 0) > OVERDUE_SECONDS)
        failure = "" if ready > before.ready or (ready >= group.size and not reasons) else before.failure
        if late := next(overdue, None):
            failure = f"instance {late.id} does not work after {OVERDUE_SECONDS // 60} minutes: {reasons[late]}"
        return before.model_copy(
            update={
                "ready": ready,
                "unfinished": sum(entry.is_outdated or entry.stage is Stage.SERVING for entry in reasons),
                "reasons": {entry.id: reasons[entry] for entry in list(reasons)[:MAX_REASONS]},
                "failure": failure,
            }
        )

    def _reason(self, instance: GroupInstance) -> str:
        if instance.is_outdated:
            return "it is being drained" if instance.stage is Stage.LEAVING else "it has not been replaced yet"
        return self.problem(instance) or ("it is about to enter service" if instance.stage is Stage.STARTING else "")

    def _at(self, stage: Stage) -> list[GroupInstance]:
        return [entry for entry in self.group.instances if entry.stage is stage]
