"""The `etcd` step: join this machine's etcd member to the cluster and keep the member healthy."""

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

from kube_ha.node.backup.restore_step import MemberRestore
from kube_ha.node.backup.take_snapshot import snapshot_before_change
from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.standalone import command
from kube_ha.node.base.step import Context, NotYetError, Step
from kube_ha.node.boot import host
from kube_ha.node.etcd import downgrade_step as downgrade
from kube_ha.node.etcd import health, reserve
from kube_ha.node.etcd.client.etcdctl import EtcdctlError
from kube_ha.node.etcd.cluster import EtcdCluster, SnapshotError
from kube_ha.node.etcd.defragmentation import Defragmentation
from kube_ha.node.etcd.etcd import UNIT, Files
from kube_ha.node.etcd.folders import Folders
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.joining import Joining
from kube_ha.node.etcd.lock import LockedError, LockLostError
from kube_ha.node.etcd.membership import Action, Situation, decide
from kube_ha.node.etcd.record import RestoreOrder, peer_url
from kube_ha.node.etcd.repair import Repair
from kube_ha.node.etcd.resizing import Resizing
from kube_ha.node.healing import exits
from kube_ha.node.healing.rolling import PURPOSE as REPLACEMENT
from kube_ha.node.keys.secrets import local_peer
from kube_ha.node.overload.budget import Budget

RECONSIDER_SECONDS: Final = 10.0
"""Time that the local etcd member may be unhealthy before the agent checks its cluster membership. It is much longer
than an election, which takes a second or two.
"""

RESIZE_SECONDS: Final = 10.0
"""Interval between checks for etcd members that the stack no longer includes, as after a scale-down."""

REVIEW_SECONDS: Final = 30.0
"""Interval between membership checks of the local etcd member while it is healthy. A check detects a member that was
removed or is still a learner.
"""


class Etcd(Step):
    name = "etcd"

    def __init__(self) -> None:
        self._formed = self._stale_lock_released = False
        self._unhealthy_since: float | None = None
        self._reviewed = self._resized = 0.0
        self._restore = MemberRestore()
        self._repair = Repair(self._joining)
        self._resizing = Resizing()
        self._defragmentation = Defragmentation()

    def applies(self, machine: Machine) -> bool:
        return machine.carries_member

    def run(self, context: Context) -> None:
        self._release_stale_lock(context)
        if (full := reserve.describe_full(context.paths.etcd_volume)) and not _healthy(context):
            raise NotYetError(full)
        self._settle(context)
        self._reviewed = time.monotonic()
        self._await_generation(context)

    def tick(self, context: Context) -> str | None:
        self._release_stale_lock(context)
        try:
            # Check for a restore first. If the others have restored, this member has no quorum and its checks are slow.
            self._handle_restore_order(context)
            if _healthy(context):
                return self._tick_healthy(context)
            if health.reaches(context.machine.address, Level.SERVING, 1.5):
                return self._tick_with_alarm(context)
            return self._tick_unhealthy(context)
        except (NotYetError, EtcdctlError, CloudError, LockedError, LockLostError) as error:
            # Check again, because the failed operation may have stopped etcd or taken a long time.
            if _healthy(context):
                return None
            if isinstance(error, NotYetError) and error.reason:
                raise
            return str(error)

    def leave(self, context: Context) -> None:
        # The unit's stop command transfers leadership first.
        context.services.stop(UNIT)

    def _release_stale_lock(self, context: Context) -> None:
        """Release the cluster-wide lock if a crash or a bucket outage left this machine holding it.

        A lock that was taken for this machine's replacement is kept.
        """
        if not self._stale_lock_released or context.lock.left_behind:
            with suppress(CloudError):
                context.lock.release_stale(REPLACEMENT)
                self._stale_lock_released = True

    def _tick_healthy(self, context: Context) -> str | None:
        self._unhealthy_since = None
        if not self._formed:
            self._formed = self._joining(context).finish_forming()
        if time.monotonic() - self._reviewed > REVIEW_SECONDS:
            self._reviewed = time.monotonic()
            if self._joining(context).repair_record(serves=True):
                self._resizing = Resizing()
            self._recheck_membership(context)
            # A learner passes health checks, so an interrupted join would otherwise never finish.
            if not health.is_voter(context.machine.address, 1.5):
                self._joining(context).promote_if_learner()
        self._defragmentation.tick(context, cluster(context), context.lock)
        if time.monotonic() - self._resized > RESIZE_SECONDS:
            self._resized = time.monotonic()
            self._resizing.tick(self._joining(context))
        return None

    def _tick_with_alarm(self, context: Context) -> str:
        self._unhealthy_since = None
        # A learner cannot list alarms, compact or defragment, and the other members wait for it to free space.
        self._joining(context).promote_if_learner()
        return self._repair.handle_alarms(context, cluster(context))

    def _tick_unhealthy(self, context: Context) -> str:
        if full := reserve.describe_full(context.paths.etcd_volume):
            # No repair can work without space. systemd keeps restarting etcd, which recovers once there is room.
            self._unhealthy_since = None
            return full
        now = time.monotonic()
        if self._unhealthy_since is None:
            self._unhealthy_since = now
        elif now - self._unhealthy_since > RECONSIDER_SECONDS:
            self._unhealthy_since = now
            self._repair.handle_crash(context, cluster(context))
            self._joining(context).repair_record(serves=False)
            self._recheck_membership(context)
            self._joining(context).promote_if_learner()
        if not context.services.active(UNIT):
            self.run(context)
            return "etcd was not running, so the agent started it"
        return context.warnings.get(exits.subject("etcd"), "etcd is not responding or has no quorum")

    def _handle_restore_order(self, context: Context) -> None:
        """Carry out a pending request to restore etcd from a snapshot. Mark the request as finished when the restored
        cluster is serving.
        """
        order = self._restore.orders.current(context)
        if order is None:
            return
        generation = _generation(context)
        if generation < order.generation:
            self._recheck_membership(context)
        else:
            self._restore.finish(context, cluster(context).etcdctl, generation)

    def _await_generation(self, context: Context) -> None:
        """Raise `NotYetError` until a running etcd restore has completely finished."""
        self._handle_restore_order(context)
        if (progress := self._restore.orders.unfinished(context)) is not None:
            raise NotYetError(f"waiting for a restore of etcd to finish. Progress: {progress.stage()}")

    def _recheck_membership(self, context: Context) -> None:
        """Rejoin the etcd cluster or restore a snapshot if the local etcd data is no longer valid.

        The data becomes invalid after a member removal, a disk wipe or a restore request.
        """
        situation = self._joining(context).observe()
        action = decide(situation).action
        if action in {Action.RESTORE, Action.SET_ASIDE}:
            self._settle(context, situation)
        elif action in {Action.REPLACE, Action.JOIN}:
            self._repair.handle_wiped_disk(context, cluster(context))

    def _settle(self, context: Context, known: Situation | None = None) -> None:
        try:
            self._joining(context).settle(known)
        except SnapshotError as error:
            self._restore.record_failure(context, error.order, str(error))
            raise NotYetError(str(error)) from None

    def _joining(self, context: Context) -> Joining:
        return joining(context, self._restore.consent(context, cluster(context).etcdctl))


def _healthy(context: Context) -> bool:
    healthy = health.reaches(context.machine.address, Level.HEALTHY, 1.5)
    context.metrics.set("etcd_healthy", healthy)
    return healthy


def _generation(context: Context) -> int:
    data = Folders(context.paths.etcd_volume).data(context.machine.uid)
    return data.generation if data is not None and data.uid == context.machine.uid else 0


def cluster(context: Context) -> EtcdCluster:
    paths = context.paths
    memory_mib, is_stacked = host.memory_mib(paths.root), context.machine.role is Role.MASTER
    return EtcdCluster(
        me=local_peer(context.machine),
        etcd=context.machine.etcd,
        files=Files(paths.etcd_configuration),
        folders=Folders(paths.etcd_volume),
        volume=paths.etcd_volume,
        scratch=paths.state,
        binaries=paths.binaries,
        services=context.services,
        cloud=context.cloud,
        hand_over=command("etcd.hand_over", paths.binaries / "etcdctl", paths.etcd_configuration),
        budget=Budget(memory_mib, has_api_server=is_stacked) if memory_mib else None,
    )


def stack(context: Context) -> Mapping[str, str] | None:
    addresses = size.members(context.cloud)
    return None if addresses is None else {name: peer_url(address) for name, address in addresses.items()}


def joining(context: Context, consent: Callable[[RestoreOrder], None] = lambda order: None) -> Joining:
    machine = context.machine
    return Joining(
        uid=machine.uid,
        member=machine.name,
        peer_url=peer_url(machine.address),
        initial={member.name: peer_url(member.address) for member in machine.etcd.members},
        store=context.cloud,
        disk=Folders(context.paths.etcd_volume),
        cluster=cluster(context),
        lock=context.lock,
        log=lambda event: context.log.changed("etcd", event),
        stack=lambda: stack(context),
        consent=consent,
        before_change=lambda: snapshot_before_change(context, [member.address for member in machine.etcd.members]),
        await_format=lambda: downgrade.prepare(context, joins=True),
    )
