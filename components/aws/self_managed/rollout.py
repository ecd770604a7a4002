"""Order the updates of the Auto Scaling groups, and wait for their machines, using the reports in the bucket."""

import os
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

import pulumi
from pydantic import ValidationError

from kube_ha.components import waiting
from kube_ha.components.aws.self_managed.launch_history import ROLLOUT, WORKING
from kube_ha.components.aws.self_managed.machines import MachineGroup
from kube_ha.components.aws.self_managed.worker_group import WorkerGroup
from kube_ha.components.self_managed import SelfManaged
from kube_ha.control_plane import downloads, machine_progress
from kube_ha.control_plane.machine_progress import Order, Progress, WantedGroup
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.group_report import GroupReport
from kube_ha.node.healing.heartbeat import STALE_SECONDS, Heartbeat
from kube_ha.settings.state import rotation_steps
from kube_ha.settings.versions.kubernetes_version import VERSION, WORKERS

ADVICE: Final = (
    f"{waiting.ADVICE} If a group launches no instance, read its activity history in the EC2 console. Pulumi deletes"
    " removed resources only after this wait. To skip the wait, set kube-ha:waitForMachines to false."
)
POLL_SECONDS: Final = 10.0
SKEW: Final = "a kubelet must not be newer than an API server"


class Reports:
    """Reads the agents' recent reports. The methods raise `CloudError`."""

    def __init__(self, get: Callable[[str], bytes | None], uid: str) -> None:
        self._get, self._keys = get, Keys(uid)
        self._seen: dict[str, tuple[float, float]] = {}
        """Maps each key to the time in its report, and to the time of that report on the monotonic clock."""

    def heartbeats(self, machines: Iterable[str]) -> dict[str, Heartbeat]:
        return {name: beat for name in machines if (beat := self._read(self._keys.heartbeat(name), Heartbeat))}

    def groups(self) -> GroupReport | None:
        return self._read(self._keys.groups, GroupReport)

    def _read[Report: (Heartbeat, GroupReport)](self, key: str, kind: type[Report]) -> Report | None:
        try:
            report = kind.model_validate_json(self._get(key) or b"")
        except ValidationError:
            return None
        now = time.monotonic()
        # A report that changes during the wait is recent, even if this workstation's clock is wrong.
        if self._seen.setdefault(key, (report.time, now - abs(time.time() - report.time)))[0] != report.time:
            self._seen[key] = (report.time, now)
        return report if now - self._seen[key][1] <= STALE_SECONDS else None


class Rollout(pulumi.ComponentResource):
    """Creates the groups through the given functions, which take the event after which the groups may change."""

    finished: pulumi.Output[bool]
    """Gets its value once all machines run what the update declared."""
    usable: pulumi.Output[bool]
    """Like `finished`, but does not wait if the cluster has worked before and this update changes no template. The
    user's own Kubernetes resources can then repair the cluster.
    """

    def __init__(
        self,
        plane: SelfManaged,
        bucket: pulumi.Output[str],
        create_groups: Callable[[pulumi.Input[bool]], list[MachineGroup]],
        create_workers: Callable[[pulumi.Input[bool]], list[WorkerGroup]],
    ) -> None:
        super().__init__(ROLLOUT, plane.name, None, plane.child)
        self._plane, self._bucket = plane, bucket
        order = self._choose_order()
        if order is Order.WORKERS_FIRST:
            self.workers = create_workers(True)
            first = self._wait(self.workers, self._observe_workers, holds_back="the control plane")
            self.groups = create_groups(first)
            self.finished = self._wait(self.groups, self._observe_control_plane, after=first)
        else:
            holds_back = "the workers" if order is Order.CONTROL_PLANE_FIRST else ""
            self.groups = create_groups(True)
            first = self._wait(self.groups, self._observe_control_plane, holds_back=holds_back)
            self.workers = create_workers(first if holds_back else True)
            self.finished = self._wait(self.workers, self._observe_workers, after=first)
        groups: list[MachineGroup | WorkerGroup] = [*self.groups, *self.workers]
        launches = pulumi.Output.all(**{group.name: group.launch for group in groups})
        self.register_outputs({WORKING: pulumi.Output.all(launches, self.finished).apply(lambda values: values[0])})
        self.usable = self.finished
        if downloads.is_real_update() and any(group.history.working or group.history.inherited for group in groups):
            before = [str(int(group.history.template.get("latestVersion") or 0)) for group in groups]
            latest = pulumi.Output.all(*(group.launch["latest"] for group in groups))
            self.usable = latest.apply(lambda versions: True if versions == before else self.finished)

    def _choose_order(self) -> Order:
        plane, args = self._plane, self._plane.args
        bucket = args.deployed.outputs("aws:s3/bucket:Bucket", plane.name).get("bucket")
        uid = args.deployed.outputs("random:index/randomId:RandomId", f"{plane.name}-uid").get("hex")
        if not (bucket and uid and plane.settings.workers and downloads.is_real_update()):
            return Order.TOGETHER
        reports, beats, report, is_api_up = Reports(partial(plane.get_object, bucket), uid), {}, None, True
        # This update may be the one that repairs the access to the bucket.
        with suppress(CloudError):
            beats, report = reports.heartbeats(node.name for node in plane.topology.masters), reports.groups()
            is_api_up = any(beat.ready for beat in beats.values())
        # Until the workers have been upgraded, a silent control plane node may still have their version.
        servers = [
            args.saved.get(VERSION),
            args.saved.get(WORKERS),
            *(beat.kubernetes_version for beat in beats.values()),
        ]
        kubelets = [args.saved.get(WORKERS), *(report.worker_versions if report else ())]
        version, rotated = plane.settings.kubernetes_version, rotation_steps.changed(plane.settings, args.saved)
        order = machine_progress.order(
            version,
            args.workers_version or version,
            servers=list(filter(None, servers)),
            kubelets=list(filter(None, kubelets)),
            is_api_up=is_api_up,
            rotates_cas=plane.settings.wait_for_machines and "authorities" in rotated,
        )
        if order is Order.WORKERS_FIRST and beats and not any(beat.template for beat in beats.values()):
            raise plane.waiter.error(
                f"kube-ha:{VERSION}: the workers must return to {version} first, because {SKEW}. The machines run a"
                " kube-ha release that does not report on workers. Downgrade with that release, or first run"
                " `pulumi up` with the running Kubernetes version."
            )
        return order

    def _wait(
        self,
        groups: Sequence[MachineGroup | WorkerGroup],
        observe: Callable[[Reports, Sequence[WantedGroup]], Awaitable[Progress]],
        *,
        after: pulumi.Input[bool] = True,
        holds_back: str = "",
    ) -> pulumi.Output[bool]:
        plane = self._plane

        async def wait(bucket: str, uid: str, _: bool, *wanted: WantedGroup) -> bool:
            look = partial(observe, Reports(partial(plane.get_object, bucket), uid), wanted)
            if plane.settings.wait_for_machines and (holds_back or machine_progress.CALLER_WAITS not in os.environ):
                return await plane.waiter.until_finished(look, ADVICE, poll_seconds=POLL_SECONDS)
            if holds_back and (lines := (await waiting.read_progress(look)).lines()):
                heading = f"this update did not change {holds_back}, because {SKEW}. These machines must finish first:"
                advice = "Run `kube-ha status --wait`, then run `pulumi up` again."
                raise plane.waiter.error("\n".join([heading, *lines, advice]))
            return True

        if downloads.is_mocked():
            return pulumi.Output.from_input(True)
        inputs = pulumi.Output.all(self._bucket, plane.pki.uid, after, *(group.wanted() for group in groups))
        return inputs.apply(lambda values: wait(*values))

    async def _observe_control_plane(self, reports: Reports, wanted: Sequence[WantedGroup]) -> Progress:
        beats = reports.heartbeats(name for group in wanted for name in group.machines)
        has_balancer = self._plane.topology.load_balancer
        return machine_progress.of_control_plane(wanted, beats, reports.groups(), has_balancer=has_balancer)

    async def _observe_workers(self, reports: Reports, wanted: Sequence[WantedGroup]) -> Progress:
        return machine_progress.of_workers(wanted, reports.groups() if wanted else None)
