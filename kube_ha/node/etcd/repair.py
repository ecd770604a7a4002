"""Repairs a member whose data is corrupt or whose database is full, without risking quorum.

etcd detects corruption itself: members compare hashes at startup and after each compaction. A mismatch raises an alarm
that blocks all writes until it is cleared.
"""

import re
import time
from collections.abc import Callable
from typing import Final

from kube_ha.node.base.step import Context, NotYetError
from kube_ha.node.etcd.client.etcdctl import Alarm, AlarmKind
from kube_ha.node.etcd.cluster import EtcdCluster
from kube_ha.node.etcd.defragmentation import Size, database_size, defragment
from kube_ha.node.etcd.downgrade_step import was_downgraded_too_early
from kube_ha.node.etcd.etcd import UNIT, client_url
from kube_ha.node.etcd.folders import Folders
from kube_ha.node.etcd.hand_over import hand_over
from kube_ha.node.etcd.joining import Joining
from kube_ha.node.etcd.membership import Action, decide
from kube_ha.node.kubernetes.host_configuration import error_line

REPAIR_SECONDS: Final = 180.0
"""Time for which a repair may hold the cluster-wide lock. It is long enough to defragment the largest etcd database or
to make one membership change.
"""

FULL_SHARE: Final = 0.9
"""Fraction of etcd's storage quota above which the database counts as still full. If the NOSPACE alarm were cleared
above this size, etcd would immediately raise it again.
"""

CORRUPTION_PATTERN: Final = re.compile(
    "data inconsistency with peers"  # hashes differ: etcdserver/corrupt.go
    "|crc mismatch"  # of the write-ahead log, or of a raft snapshot
    "|WAL, cannot be repaired"
    # A segment is missing or out of order; what may be the disk's or its owner's is none.
    "|failed to (?:open|repair) WAL(?!.*(?:permission denied|no space|input/output|too many open|read-only))"
    "|failed to find database snapshot file"
    "|Was the raft log corrupted, truncated, or lost"
    # bbolt: meta pages, free list, pages.
    "|invalid database|checksum error|file size too small|panic: freepages|unexpected page|assertion failed: [Pp]age"
    r"|panic: page \d+"
)
"""Pattern of the errors that etcd 3.7 logs when it cannot start on corrupt data."""

HOST_FAULT: Final = re.compile(
    "no space left on device|disk quota exceeded"
    # Other programs of the unit, such as sysctl, can print these errors harmlessly.
    r'|^\{"level".*(read-only file system|too many open files)',
    re.MULTILINE,
)
"""Pattern of errors that make intact data look corrupt. etcd logs them on an earlier line than its fatal error."""


def find_corruption_error(output: str) -> str | None:
    """Return the error in etcd's output that shows corrupt data, without its stack trace, or None."""
    if HOST_FAULT.search(output):
        return None
    line = next((line for line in reversed(output.splitlines()) if CORRUPTION_PATTERN.search(line)), None)
    return line and error_line(line)[:300]


class Repair:
    def __init__(self, create_joining: Callable[[Context], Joining]) -> None:
        self._joining = create_joining
        self._compacted = self._defragmented = 0
        """Revisions at which a full etcd was last compacted and defragmented. A repetition would free nothing."""
        self._rebuilt = 0.0
        """Monotonic time of the last rebuild of the etcd member's data. Corruption errors logged before this time are
        ignored. The systemd journal uses the same clock.
        """

    def handle_alarms(self, context: Context, etcd: EtcdCluster) -> str:
        """Handle etcd's active CORRUPT and NOSPACE alarms, and return a status message.

        Raises:
            NotYetError, LockedError, LockLostError, EtcdctlError, CloudError: The caller should retry later.
        """
        endpoint = client_url(context.machine.address)
        active_alarms = etcd.etcdctl.alarms((endpoint,))
        own_id = etcd.etcdctl.status(endpoint).member_id
        corrupt = [alarm for alarm in active_alarms if alarm.kind is AlarmKind.CORRUPT]
        if any(alarm.member_id == own_id for alarm in corrupt):
            self.rebuild(context, etcd, "this member's data differs from the data of most other members")
            return "the etcd member was rebuilt because its data was corrupt"
        if corrupt:
            return self._others_corrupt(context, etcd, endpoint, corrupt)
        if active_alarms:
            return self._free_space(context, etcd, endpoint)
        return "etcd reported an alarm, but the alarm is no longer active, so no repair is needed"

    def handle_crash(self, context: Context, etcd: EtcdCluster) -> None:
        """Rebuild the etcd member from its peers if its log shows that it cannot start with its current data.

        Raises:
            NotYetError, LockedError, LockLostError, EtcdctlError, CloudError: The caller should retry later.
        """
        output = context.services.output_end(UNIT, self._rebuilt)
        if (reason := find_corruption_error(output)) is not None:
            self.rebuild(context, etcd, reason)
        elif was_downgraded_too_early(context, output):
            self.rebuild(context, etcd, "a newer etcd version wrote this member's data")

    def handle_wiped_disk(self, context: Context, etcd: EtcdCluster) -> None:
        """Rebuild a running etcd member whose disk was wiped, before the member crashes and the cluster loses a voter.

        Raises:
            NotYetError, LockedError, LockLostError, EtcdctlError, CloudError: The caller should retry later.
        """
        joining = self._joining(context)
        with context.lock.hold("repair", REPAIR_SECONDS):
            # Row 7 of the decision table never replaces a member that the quorum needs.
            if decide(joining.observe()).action in {Action.REPLACE, Action.JOIN}:
                context.log(
                    "etcd",
                    "rebuilding this etcd member from the other members, because its disk was wiped while etcd"
                    " was running",
                )
                etcd.stop()
                joining.settle()

    def rebuild(self, context: Context, etcd: EtcdCluster, reason: str) -> None:
        """Stop the local etcd member, move its data directory aside, and rejoin the cluster with empty data.

        Raises:
            NotYetError: The other members have no quorum without this member. The data is left in place.
        """
        joining = self._joining(context)
        with context.lock.hold("repair", REPAIR_SECONDS):
            situation = joining.observe()
            if situation.data is None:
                return
            if situation.quorum is None or not situation.quorum.survives_removal(situation.data.member_id):
                raise NotYetError(
                    f"etcd's data is damaged on this machine ({reason}). The member cannot be rebuilt until"
                    " the other members have quorum without it"
                )
            context.log("etcd", f"rebuilding this etcd member from the other members: {reason}")
            etcd.stop()
            Folders(context.paths.etcd_volume).set_aside(situation.data)
            # Ignore earlier log lines from now on, because they refer to the old data.
            self._rebuilt = time.monotonic()
            joining.cluster.disarm()
            joining.settle()

    @staticmethod
    def _others_corrupt(context: Context, etcd: EtcdCluster, endpoint: str, corrupt: list[Alarm]) -> str:
        members = {member.id: member.name for member in etcd.etcdctl.member_list((endpoint,)).members}
        if any(alarm.member_id == 0 for alarm in corrupt):
            return (
                "etcd rejects writes because its members hold different data, and no majority has the same data."
                " Run `kube-ha restore` to restore a snapshot"
            )
        corrupt_members = [members[alarm.member_id] for alarm in corrupt if alarm.member_id in members]
        if corrupt_members:
            return (
                f"etcd rejects writes because the data on {', '.join(corrupt_members)} is corrupt. Writes"
                " resume after the agent has rebuilt each corrupt member from the healthy members"
            )
        # The corrupt member has already been removed.
        etcd.etcdctl.disarm((endpoint,))
        return "cleared the CORRUPT alarm of an etcd member that was already removed"

    def _free_space(self, context: Context, etcd: EtcdCluster, endpoint: str) -> str:
        """Compact etcd, and defragment this member if that makes room. Clear the alarm once all members have room."""

        def limit(size: Size) -> float:
            # The members get a new quota one at a time.
            return (size.quota_bytes or etcd.etcd.quota_bytes) * FULL_SHARE

        local = database_size(context.machine.address)
        if local.file_bytes > limit(local) and (revision := etcd.etcdctl.status(endpoint).revision) != self._compacted:
            etcd.etcdctl.compact(endpoint, revision)
            etcd.etcdctl.refresh_sizes(endpoint)
            self._compacted, local = revision, database_size(context.machine.address)
        others = [database_size(member.address) for member in etcd.etcd.members if member.name != context.machine.name]
        full_others = [other for other in others if other.file_bytes > limit(other)]
        makes_room = local.used_bytes <= limit(local) < local.file_bytes and self._defragmented != self._compacted
        if makes_room and local.can_defragment_within(etcd.budget):
            if local.leader and any(other.used_bytes <= limit(other) for other in full_others):
                return "etcd is full. This member is the leader, and waits for the other members to free space first"
            with context.lock.hold("making room in etcd", REPAIR_SECONDS):
                if local.leader:
                    context.log(
                        "etcd", f"transferring leadership before defragmentation: {hand_over(etcd.etcdctl, endpoint)}"
                    )
                context.log(
                    "etcd", "etcd is full. This member has compacted its history and is now defragmenting its database"
                )
                context.lock.confirm()
                defragment(context, etcd.etcdctl)
            self._defragmented, local = self._compacted, database_size(context.machine.address)
        if local.file_bytes > limit(local):
            return (
                f"etcd is full: {local.used_bytes / 2**20:.0f} of {etcd.etcd.quota_bytes / 2**20:.0f} MiB are in use"
                " after compaction. Delete objects to free space, or raise etcd.quotaGb"
            )
        if full_others:
            return "etcd is full. This member has free space, and waits for the other members to free space too"
        etcd.etcdctl.disarm((endpoint,))
        context.log("etcd", "cleared the NOSPACE alarm")
        return "etcd was full and now has free space again"
