"""The `machine-groups` step: compare the cloud's instances with the Nodes, and guard the updates of worker groups.

One control plane node does this. The next node continues from the report in the bucket.
"""

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from pydantic import ValidationError

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.cloud import GroupInstance, LaunchHooks, NotFoundError
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.step import Context
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.group_health import GroupView
from kube_ha.node.healing.group_report import FAILING, GroupReport, GroupStatus
from kube_ha.node.healing.heartbeat import REPEAT_SECONDS
from kube_ha.node.kubernetes.api import node_watch, nodes
from kube_ha.node.kubernetes.api.kubectl import ReadError
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.verify import guard, roll
from kube_ha.node.workers.unready_workers import responsible_node

FAILED_WORKERS: Final = 2
"""Number of new workers that must fail the checks. A control plane node's replacement can disturb a single run."""


class MachineGroups(PeriodicStep):
    name = "machine-groups"
    pause_seconds = 15.0

    def __init__(self) -> None:
        super().__init__()
        self._report: GroupReport | None = None
        self._not_started_since: dict[str, float] = {}

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.has_launch_hooks

    def look(self, context: Context) -> None:
        # Other steps report an API server that is down. Workers cannot join meanwhile, so that time does not count.
        with suppress(ReadError):
            all_nodes = node_watch.known_nodes(context)
            if responsible_node(all_nodes) == context.machine.name:
                self._watch(context, all_nodes)
                return
        self._report, self._not_started_since = None, {}
        context.warnings.pop(FAILING, None)

    def _watch(self, context: Context, all_nodes: Sequence[nodes.Node]) -> None:
        by_instance, own_plugin = _by_instance(all_nodes), not context.machine.kubernetes.pod_network
        views = [GroupView(group, by_instance, own_plugin) for group in _cloud(context).groups()]
        now, since = time.monotonic(), self._not_started_since
        self._not_started_since = {entry.id: since.get(entry.id, now) for view in views for entry in view.not_started()}
        waited = {instance: now - start for instance, start in self._not_started_since.items()}
        before = self._report.groups if self._report else _stored_statuses(context)
        statuses = {view.group.name: view.status(before.get(view.group.name), waited) for view in views}
        self._publish(context, views, statuses)
        for view in views:
            for instance in view.to_replace(waited):
                self._replace(context, view, instance)
            if view.to_admit():
                statuses[view.group.name] = self._admit(context, view, statuses[view.group.name], views)
                self._publish(context, views, statuses)

    def _replace(self, context: Context, view: GroupView, instance: GroupInstance) -> None:
        # The watched Nodes may be outdated, so confirm the choice before terminating a machine.
        current = GroupView(view.group, _by_instance(node_watch.list_nodes(context)), view.own_plugin)
        if instance in current.not_started():
            _cloud(context).reject(view.group, instance)
            context.log(self.name, f"replacing {instance.id} of {view.group.name}: {current.problem(instance)}")

    def _admit(self, context: Context, view: GroupView, status: GroupStatus, views: Sequence[GroupView]) -> GroupStatus:
        """Let the joined workers enter service. The first worker of an update must pass the application checks."""
        cloud, group = _cloud(context), view.group
        for instance in view.to_admit():
            if instance.is_outdated:
                cloud.reject(group, instance)
                continue
            if not status.is_verified and (old := view.predecessor()):
                name, untested = nodes.name(view.nodes[instance.id]), _extend_waits(cloud, views)
                before = guard.before(context, nodes.name(old), excluded=untested)
                check = guard.Guard(name, before.passed, excluded=untested - {name})
                if (failure := check.failure(context, roll.PATIENCE)) is not None:
                    failure = f"instance {instance.id} was terminated, because {failure}"
                    cloud.reject(group, instance)
                    context.log(self.name, failure)
                    count = status.failed_checks + 1
                    reported = failure if count >= FAILED_WORKERS else status.failure
                    return status.model_copy(update={"failed_checks": count, "failure": reported})
                context.log(self.name, f"{name} passes every check that {nodes.name(old)} passes")
                status = status.model_copy(update={"is_verified": True, "failure": ""})
            cloud.admit(group, instance)
        return status

    def _publish(self, context: Context, views: Sequence[GroupView], statuses: Mapping[str, GroupStatus]) -> None:
        if failures := [f"{name}: {status.failure}" for name, status in statuses.items() if status.failure]:
            context.warnings[FAILING] = f"new machines do not work in {'; '.join(failures)}"
        else:
            context.warnings.pop(FAILING, None)
        workers = (view.nodes.get(one.id) for view in views if view.group.is_workers for one in view.group.instances)
        report = GroupReport(
            time=time.time(),
            groups=dict(statuses),
            worker_versions=tuple(sorted(version[1:] for version in nodes.versions(filter(None, workers)) if version)),
            endpoint_error=not_ready(context.machine.kubernetes.endpoint.rpartition(":")[0], context.paths.authority)
            or "",
        )
        last = self._report
        is_same = last and last.model_copy(update={"time": report.time}) == report
        if not (last and is_same and 0 <= report.time - last.time < REPEAT_SECONDS):
            context.cloud.put(Keys(context.machine.uid).groups, report.encode())
            self._report = report


def _extend_waits(cloud: LaunchHooks, views: Sequence[GroupView]) -> frozenset[str]:
    """Keep the waiting workers of all groups out of service during a run of the checks. Return their Node names."""
    waiting = [(view, instance) for view in views for instance in view.to_admit()]
    for view, instance in waiting:
        cloud.hold(view.group, instance)
    return frozenset(nodes.name(view.nodes[instance.id]) for view, instance in waiting)


def _stored_statuses(context: Context) -> Mapping[str, GroupStatus]:
    try:
        return GroupReport.model_validate_json(context.cloud.get(Keys(context.machine.uid).groups)[0]).groups
    except (NotFoundError, ValidationError):
        return {}


def _by_instance(all_nodes: Sequence[nodes.Node]) -> dict[str, nodes.Node]:
    return {nodes.instance(node): node for node in all_nodes}


def _cloud(context: Context) -> LaunchHooks:
    assert isinstance(context.cloud, LaunchHooks)  # noqa: S101 - by `applies`
    return context.cloud
