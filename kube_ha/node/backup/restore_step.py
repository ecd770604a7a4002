"""Carries out one machine's part of a request to restore etcd from a snapshot.

etcd members switch to the restored data only after the API servers have stopped writing. Control plane components stay
stopped until the restored etcd cluster is serving.
"""

import os
import signal
import time
from collections.abc import Callable
from typing import Final

from kube_ha.node.backup import restored_leases
from kube_ha.node.backup.restore import STOP_SECONDS, Ended, Finished, Preparation, Progress, RestoreKeys
from kube_ha.node.base.cloud import Cloud, CloudError, ConflictError
from kube_ha.node.base.common_objects import read_order, read_progress, update_object
from kube_ha.node.base.files import write
from kube_ha.node.base.machine import Authorities, Machine, Role
from kube_ha.node.base.step import Context, NotYetError, Step
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.etcd import health
from kube_ha.node.etcd.client.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.record import Keys, RestoreOrder, Stored
from kube_ha.node.keys.master_keys import write_encryption_configuration
from kube_ha.node.kubernetes import kubelet, stray_manifests
from kube_ha.node.kubernetes.static_pods import API_SERVER, ELECTED, MANIFESTS, processes, terminate

ORDER_SECONDS: Final = 11.0
"""Interval between checks of the bucket for a restore request that came without a notice."""
ACTIVE_ORDER_SECONDS: Final = 3.0
"""Interval between checks whether a running restore was withdrawn or superseded."""

PREPARE_SECONDS: Final = 3.0
"""Time for which a machine blocks its main loop, once for each restore, until a majority has the snapshot."""
POLL_SECONDS: Final = 0.2

DISABLED_MANIFESTS: Final = "etc/kubernetes/manifests-aside"

MASTER_LEASES: Final = "/registry/masterleases/"
"""etcd key prefix of the API server leases, which define the endpoints of the `kubernetes` Service.

These keys are deleted after a restore, because the leases in a snapshot are stale.
"""

QUIET_SECONDS: Final = 1.0
"""Seconds that must pass without any API server process before the API server counts as stopped.

The kubelet may restart the API server just after its static pod manifest is removed.
"""

STOP_TIMEOUT_SECONDS: Final = 20.0


class Orders:
    def __init__(self) -> None:
        self._order: RestoreOrder | None = None
        self._read = float("-inf")
        self._notices = self._finished = self._awaited = 0

    def current(self, context: Context) -> RestoreOrder | None:
        """Return the current restore request, or None. The result is cached for `ORDER_SECONDS`, or until a notice.

        Raises:
            CloudError: The bucket cannot be read.
        """
        now, notices = time.monotonic(), context.notices.count
        is_active = self._order is not None and not self._order.finished
        seconds = min(ORDER_SECONDS, ACTIVE_ORDER_SECONDS) if is_active else ORDER_SECONDS
        if now - self._read >= seconds or notices != self._notices:
            self._order = read_order(context.cloud, context.machine.uid)
            self._read, self._notices = now, notices
        return self._order

    def unfinished(self, context: Context) -> Progress | None:
        """Return the progress of the etcd restore that is running, or None if no restore is running."""
        order = self.current(context)
        if order is None or order.finished or order.generation <= self._finished:
            return None
        progress = read_progress(context.cloud, context.machine.uid, order)
        if progress.finished:
            self._finished = order.generation
            return None
        return progress

    def await_majority(self, context: Context, order: RestoreOrder) -> Progress:
        """Return the progress of a restore. On the first call, wait briefly until a majority has the snapshot."""
        progress = Progress(order)

        def is_decided() -> bool:
            nonlocal progress
            progress = read_progress(context.cloud, context.machine.uid, order)
            return progress.is_prepared or progress.is_impossible

        seconds, self._awaited = (0 if self._awaited == order.generation else PREPARE_SECONDS), order.generation
        wait_until(is_decided, seconds, POLL_SECONDS)
        return progress


class MemberRestore:
    def __init__(self) -> None:
        self.orders = Orders()
        self._prepared_since: dict[int, float] = {}

    def consent(self, context: Context, etcdctl: Etcdctl) -> Callable[[RestoreOrder], None]:
        """Return a callback that decides whether this etcd member may switch to the data from a restored snapshot.

        The callback first records in the bucket that this member is prepared. It raises `NotYetError` until enough
        members are prepared. It also waits a limited time for the API servers to stop.
        """
        return lambda order: self._consent(context, etcdctl, order)

    def record_failure(self, context: Context, order: RestoreOrder, reason: str) -> None:
        """Record in the bucket that this etcd member cannot restore the snapshot.

        If too few members remain to form a quorum, cancel the restore request.
        """
        put_if_absent(context.cloud, RestoreKeys(context.machine.uid, order.generation).prepared(context.machine.name),
            Preparation(error=reason))  # fmt: skip
        if read_progress(context.cloud, context.machine.uid, order).is_impossible:
            withdraw(context.cloud, context.machine.uid, order, reason)
            context.log(
                "etcd",
                f"cancelled the etcd restore with ID {order.generation}, because too few members can restore the"
                f" snapshot: {reason}",
            )

    def finish(self, context: Context, etcdctl: Etcdctl, generation: int) -> None:
        """Mark an etcd restore as finished once the restored cluster has quorum. The API servers then start again.

        `generation` is the ID of the restore that produced this member's data. Do nothing if the current restore
        request has another ID.
        """
        order = self.orders.current(context)
        if order is None or order.finished or order.generation != generation:
            return
        if not health.reaches(context.machine.address, Level.SERVING, 1.5):
            return
        if (progress := self.orders.unfinished(context)) is None:
            # An older agent finished the restore and tracked restored members elsewhere. Mark all members as restored.
            mark_finished(context.cloud, context.machine.uid, order, dict.fromkeys(order.members, ""))
            return
        etcdctl.delete_prefix((client_url(context.machine.address),), MASTER_LEASES)
        restored_leases.release_all(context, progress)
        mark_finished(context.cloud, context.machine.uid, order, {})
        finished = RestoreKeys(context.machine.uid, generation).finished
        put_if_absent(context.cloud, finished, Finished(member=context.machine.name))
        context.log(
            "etcd", f"finished the etcd restore with ID {generation}. etcd now serves the data from {order.snapshot}"
        )

    def _consent(self, context: Context, etcdctl: Etcdctl, order: RestoreOrder) -> None:
        uid, member = context.machine.uid, context.machine.name
        keys = RestoreKeys(uid, order.generation)
        put_if_absent(context.cloud, keys.prepared(member), Preparation())
        progress = self.orders.await_majority(context, order)
        if not progress.is_prepared:
            raise NotYetError(progress.stage())
        if order.generation not in self._prepared_since:
            # The step `Restore` stops this machine's control plane. Run it without the main loop's pause.
            context.wake.set()
        since = self._prepared_since.setdefault(order.generation, time.monotonic())
        if progress.running_masters and not progress.left and time.monotonic() - since < STOP_SECONDS:
            raise NotYetError(progress.stage())
        put_if_absent(context.cloud, keys.left(member), Ended(revision=_revision(etcdctl, context.machine.address)))


class Restore(Step):
    """The agent step that stops the control plane during an etcd restore, so that no API server uses the old data."""

    name = "restore"

    def __init__(self) -> None:
        self._orders = Orders()
        self._served = 0

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        message = self.tick(context)
        # If etcd runs on this machine, later steps perform the restore and must not be blocked.
        if message is not None and not context.machine.carries_member:
            raise NotYetError(message)

    def tick(self, context: Context) -> str | None:
        try:
            progress = self._orders.unfinished(context)
            order = self._orders.current(context)
            if progress is not None and not progress.is_prepared and not context.machine.carries_member:
                progress = self._orders.await_majority(context, progress.order)
        except CloudError:
            # The state of the restore is unknown, so a stopped control plane stays stopped.
            return (
                "the control plane was stopped for a restore of etcd. It stays stopped until the agent can read"
                " the progress of the restore from the bucket"
                if _manifests_disabled(context)
                else None
            )
        if progress is None:
            self._resume(context, order.generation if order else 0)
            return None
        if not progress.is_prepared:
            # A running node keeps serving. A booting node waits for etcd in a later step.
            return None
        generation, machine = progress.order.generation, context.machine
        context.restoring_at = time.monotonic()
        if not _manifests_disabled(context) or processes(API_SERVER):
            stop(context)
            context.log(self.name, f"stopped the control plane on this node for the etcd restore with ID {generation}")
        put_if_absent(context.cloud, RestoreKeys(machine.uid, generation).stopped(machine.name))
        return f"the etcd restore with ID {generation} is in progress: {progress.stage()}"

    def _resume(self, context: Context, generation: int) -> None:
        """Start the control plane components again after an etcd restore.

        A node that was cut off from the bucket may have missed the restore. Its components are still running, so
        restart them.
        """
        marker = context.paths.state / "restored-generation"
        served = int(marker.read_text()) if marker.is_file() else 0
        if not _manifests_disabled(context) and served >= generation:
            context.restored_generation = generation
            return
        # Also track the generation in memory. If a full disk blocks the marker file, the restart must not repeat.
        if not _manifests_disabled(context) and self._served < generation and processes(API_SERVER):
            stop(context)
        if _manifests_disabled(context):
            start(context)
            context.log(
                self.name,
                "started the control plane on this node again, because the etcd restore"
                f" {f'with ID {generation} ' if generation else ''}has ended",
            )
        self._served = context.restored_generation = generation
        write(marker, str(generation).encode())


def stop(context: Context) -> None:
    """Stop the control plane components for an etcd restore.

    The API server is killed without a graceful shutdown, because the restore would discard any further writes.

    Raises:
        NotYetError: The API server is still running.
    """
    disabled_dir = context.paths.root / DISABLED_MANIFESTS
    disabled_dir.mkdir(parents=True, exist_ok=True)
    stray_manifests.set_aside(context)
    for manifest in (context.paths.root / MANIFESTS).glob("*.yaml"):
        manifest.rename(disabled_dir / manifest.name)
    for component in ELECTED:
        terminate(component)
    started = last_seen = time.monotonic()
    while time.monotonic() - last_seen < QUIET_SECONDS:
        for process in processes(API_SERVER):
            last_seen = time.monotonic()
            _kill(process)
        if time.monotonic() - started > STOP_TIMEOUT_SECONDS:
            raise NotYetError(
                f"the etcd restore is waiting for {API_SERVER} to stop. Its static pod manifest was removed,"
                " but the process keeps restarting. Check the kubelet's log on this node"
            )
        time.sleep(0.1)


def start(context: Context) -> None:
    """Start the control plane after an etcd restore by moving the static pod manifests back.

    Also restart the kubelet, because its watches refer to the data from before the restore. Rewrite the encryption
    configuration first, because the snapshot's Secrets may be encrypted with an older key.
    """
    if context.machine.keys != Authorities():
        write_encryption_configuration(context)
    disabled_dir, manifests = context.paths.root / DISABLED_MANIFESTS, context.paths.root / MANIFESTS
    for manifest in sorted(disabled_dir.glob("*.yaml")):
        # A manifest that was written during the restore is newer, so keep it.
        if (manifests / manifest.name).exists():
            manifest.unlink()
        else:
            manifest.rename(manifests / manifest.name)
    disabled_dir.rmdir()
    if context.services.active(kubelet.UNIT):
        context.services.restart(kubelet.UNIT, wait=False)


def withdraw(cloud: Cloud, uid: str, order: RestoreOrder, reason: str) -> None:
    """Cancel a restore request that cannot be carried out, unless a newer request has replaced it."""
    _update_order(cloud, uid, order, {"withdrawn": reason})


def mark_finished(cloud: Cloud, uid: str, order: RestoreOrder, restored: dict[str, str]) -> None:
    """Mark a restore request as finished, and record which etcd members restored the snapshot.

    The mark is stored in the request itself, because other bucket objects may be deleted. It keeps a node that boots
    later from stopping its control plane again.
    """
    _update_order(cloud, uid, order, {"finished": True}, restored)


def _update_order(
    cloud: Cloud, uid: str, order: RestoreOrder, update: dict[str, object], restored: dict[str, str] | None = None
) -> None:
    """Update the restore request in the bucket, unless it is finished or a newer request has replaced it."""

    def changed(current: RestoreOrder) -> RestoreOrder:
        if (current.generation, current.token) != (order.generation, order.token) or current.finished:
            return current
        return current.model_copy(update={**update, "restored": {**(restored or {}), **current.restored}})

    update_object(cloud, Keys(uid).restore, RestoreOrder, changed)


def put_if_absent(cloud: Cloud, key: str, content: Stored | None = None) -> None:
    try:
        cloud.put(key, content.encode() if content else b"{}", if_absent=True)
    except ConflictError:
        return


def _revision(etcdctl: Etcdctl, address: str) -> int:
    try:
        return etcdctl.status(client_url(address)).revision
    except EtcdctlError:
        return 0


def _manifests_disabled(context: Context) -> bool:
    return (context.paths.root / DISABLED_MANIFESTS).is_dir()


def _kill(process: int) -> None:
    try:
        os.kill(process, signal.SIGKILL)
    except ProcessLookupError:
        return
