"""Defragments etcd one member at a time. A leader transfers its leadership first."""

import time
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from kube_ha.node.backup.snapshot_file import timeout_for_size
from kube_ha.node.base.step import Context
from kube_ha.node.etcd import health
from kube_ha.node.etcd.client.etcdctl import Etcdctl
from kube_ha.node.etcd.client.metrics_page import fetch
from kube_ha.node.etcd.cluster import EtcdCluster
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.hand_over import hand_over
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.overload.budget import MIB, Budget

CHECK_SECONDS: Final = 60.0

MINIMUM_BYTES: Final = 256 * 1024**2
"""Database size below which etcd is never defragmented, because the space gained is not worth pausing the member."""

USED_SHARE: Final = 0.5
"""Fraction of the etcd database file that must be in use. Below this fraction, the database counts as fragmented."""

LOCK_SECONDS: Final = 180.0
"""Duration of the lock that lets only one etcd member defragment at a time.

It is longer than the timeout of `etcdctl defrag`. If etcd needs more time, the agent renews the lock until etcd
finishes.
"""

KEYS_PER_TRANSACTION: Final = 10_000
"""Number of values that etcd holds in memory, twice, while it defragments (`defragLimit` in its backend)."""


@dataclass(frozen=True)
class Size:
    file_bytes: float
    used_bytes: float
    leader: bool
    quota_bytes: float = 0
    keys: float = 0

    def can_defragment_within(self, budget: Budget | None) -> bool:
        """Return whether etcd's share of the memory is enough. Otherwise the kernel could kill etcd."""
        copied_bytes = self.used_bytes * KEYS_PER_TRANSACTION / max(self.keys, KEYS_PER_TRANSACTION)
        return budget is None or 2 * copied_bytes <= budget.etcd_mib * MIB

    @property
    def fragmented(self) -> bool:
        return self.file_bytes > MINIMUM_BYTES and self.used_bytes < self.file_bytes * USED_SHARE


class Defragmentation:
    def __init__(self) -> None:
        self._checked = time.monotonic()

    def tick(self, context: Context, cluster: EtcdCluster, lock: ClusterLock) -> None:
        """Check the local etcd database periodically, and defragment it if needed. Call this only while etcd is
        healthy.
        """
        if time.monotonic() - self._checked < CHECK_SECONDS:
            return
        self._checked = time.monotonic()
        local_size = database_size(context.machine.address)
        context.metrics.set("etcd_database_bytes", local_size.file_bytes)
        context.metrics.set("etcd_database_used_bytes", local_size.used_bytes)
        if local_size.fragmented and local_size.can_defragment_within(cluster.budget) and not context.is_overloaded:
            self._defragment(context, cluster, lock)

    @staticmethod
    def _defragment(context: Context, cluster: EtcdCluster, lock: ClusterLock) -> None:
        endpoint = client_url(context.machine.address)
        try:
            with lock.hold("defragmentation", LOCK_SECONDS):
                if database_size(context.machine.address).leader:
                    others = [member.address for member in context.machine.etcd.members if member != cluster.me]
                    if any(database_size(address).fragmented for address in others):
                        return
                    context.log(
                        "etcd",
                        f"transferring leadership before defragmentation: {hand_over(cluster.etcdctl, endpoint)}",
                    )
                context.log("etcd", "defragmenting")
                defragment(context, cluster.etcdctl)
        except LockedError:
            return


def defragment(context: Context, etcdctl: Etcdctl) -> None:
    """Defragment the local etcd member, and keep renewing the cluster-wide lock until the member responds again.

    etcd continues defragmenting even after etcdctl times out. If the lock expired and a second member started to
    defragment, the cluster could lose quorum.

    Raises:
        EtcdctlError: The command failed or timed out.
        LockLostError: Another machine took the lock.
    """
    deadline = time.monotonic() + timeout_for_size(database_size(context.machine.address).file_bytes)
    try:
        etcdctl.defragment(client_url(context.machine.address))
    finally:
        while not is_live(context.machine.address) and time.monotonic() < deadline:
            context.lock.confirm()
            time.sleep(1)


def is_live(address: str) -> bool:
    """Return whether the etcd member at `address` can read its data. The result is False during defragmentation."""
    return health.reaches(address, Level.LIVE)


def database_size(address: str) -> Size:
    """Return the database size of the member at `address`, or zeros if the member does not respond."""
    return parse((fetch(address, 2) or "").splitlines())


def parse(lines: Iterable[str]) -> Size:
    gauges = {
        "etcd_mvcc_db_total_size_in_bytes": 0.0,
        "etcd_mvcc_db_total_size_in_use_in_bytes": 0.0,
        "etcd_server_is_leader": 0.0,
        "etcd_server_quota_backend_bytes": 0.0,
        "etcd_debugging_mvcc_keys_total": 0.0,
    }
    for line in lines:
        name, _, value = line.partition(" ")
        if name in gauges:
            gauges[name] = float(value)
    file_bytes, used_bytes, leader, quota_bytes, keys = gauges.values()
    return Size(file_bytes, used_bytes, leader=bool(leader), quota_bytes=quota_bytes, keys=keys)
