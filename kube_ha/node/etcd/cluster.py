"""The etcd operations for changing membership: controlling the local etcd process and querying the other members."""

import json
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from kube_ha.node.backup.snapshot_file import is_bare
from kube_ha.node.base import machine
from kube_ha.node.base.cloud import Cloud, NotFoundError
from kube_ha.node.base.files import sha256_of, write
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.parallel import parallel_any, parallel_map
from kube_ha.node.base.step import NotYetError
from kube_ha.node.base.systemd import Services
from kube_ha.node.base.waiting import attempts, wait_until
from kube_ha.node.etcd import health
from kube_ha.node.etcd.client.etcdctl import Etcdctl, EtcdctlError, ListedMember, MemberList
from kube_ha.node.etcd.etcd import UNIT, Files, Start, client_url, configuration, metrics_url, unit
from kube_ha.node.etcd.folders import SET_ASIDE, Folders
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.membership import Data, Quorum, Voter
from kube_ha.node.etcd.record import RestoreOrder, Static
from kube_ha.node.overload.budget import Budget

WAL_TIMEOUT_SECONDS: Final = 30.0
"""Time to wait for a new etcd member to create its write-ahead log. It includes time to fetch the member list first."""

LIST_SECONDS: Final = 2.0
"""Timeout for asking one etcd member for the member list.

It is short because a request to a member that is down always waits for the whole timeout.
"""

TURN_SECONDS: Final = 3.0
"""Seconds allowed for one etcd member to start, when the whole cluster starts after a loss of quorum.

The members start one after another, sorted by name. For example, the third member waits up to twice this time. One
start takes about a second.
"""

HEALTH_SECONDS: Final = 1.5
"""Timeout of an etcd health check.

It is longer than a leader election, so that an election does not fail the check. This assumes a 100 ms heartbeat and a
1000 ms election timeout.
"""

SPARE_BYTES: Final = 256 * 1024**2
"""Free disk space that a restore needs in addition to the size of the snapshot.

It covers two write-ahead log files for the restored data and two for the etcd member that is still running.
"""

TEMPORARY_ERRORS: Final = (
    "unhealthy cluster", "not enough started members", "in sync with leader", "too many learner members",
    # etcd also returns this for an add that follows a removal which the responding member has not applied.
    "member not found",
)  # fmt: skip
"""Error texts with which etcd temporarily rejects a membership change (etcd: server/etcdserver/errors)."""


class SnapshotError(Exception):
    """This etcd member cannot restore the snapshot in the restore request, and a retry would not help."""

    def __init__(self, order: RestoreOrder, message: str) -> None:
        super().__init__(message)
        self.order = order


@dataclass
class EtcdCluster:
    """Controls the local etcd member with systemd, and queries and changes the etcd cluster with etcdctl."""

    me: machine.Peer
    etcd: machine.Etcd
    files: Files
    folders: Folders
    volume: Path
    scratch: Path
    """A working directory on the machine's root disk."""
    binaries: Path
    services: Services
    cloud: Cloud
    hand_over: str
    fetch_health: Callable[[str], bool] = field(default=lambda url: health.responds_ok(url, HEALTH_SECONDS))
    _endpoints: tuple[str, ...] = ()
    budget: Budget | None = None

    @property
    def etcdctl(self) -> Etcdctl:
        return etcdctl(self.binaries, self.files)

    def quorum(self, static: Static) -> Quorum | None:
        """Ask the other etcd members for the member list and their health. Return None if none of them has quorum.

        Responses with a cluster ID other than `static.cluster_id` are ignored, such as those from before a restore.
        """
        addresses = {urlsplit(url).hostname or "" for url in static.members.values()}
        addresses |= {member.address for member in self.etcd.members}
        return self._quorum(sorted(client_url(address) for address in addresses - {self.me.address}), static)

    def own_quorum(self, static: Static) -> Quorum | None:
        return self._quorum([client_url(self.me.address)], static)

    def _quorum(self, endpoints: Sequence[str], static: Static) -> Quorum | None:
        members = self._first_list(endpoints, static.cluster_id)
        if members is None:
            return None
        urls = [metrics_url(urlsplit(member.peer_urls[0]).hostname or "", Level.SERVING) for member in members]
        healthy = parallel_map(self.fetch_health, urls)
        return Quorum(
            tuple(
                Voter(member.id, member.peer_urls[0], member.learner, is_healthy, member.name)
                for member, is_healthy in zip(members, healthy, strict=True)
            )
        )

    def start(self, data: Data, static: Static, initial_cluster: str, *, existing: bool) -> None:
        path = self.folders.path(data)
        has_log = self.folders.has_log(data)
        if not has_log:
            self.folders.clear(data)
        first = Start(path, initial_cluster, static.token, existing)
        # Skip the corruption check after a restore, because all members start from the same snapshot.
        check_corruption = has_log and existing
        changed = self._configure(Start.with_log(path, compares=check_corruption) if has_log else first)
        changed |= self.services.install(
            UNIT, unit(self.binaries / "etcd", self.files, self.volume, path, self.hand_over, budget=self.budget)
        )
        # A running member keeps its options until the machine is replaced. Stop it only if it gets a new identity.
        if changed and not has_log and self.services.active(UNIT):
            self.services.stop(UNIT)
        if check_corruption and not self.services.active(UNIT):
            self._await_turn()
        self.services.start(UNIT, wait=False)
        self._await_log(data)
        if has_log and not check_corruption:
            # etcd must have read its configuration. Otherwise all members would wait 5 s for each other's check.
            wait_until(lambda: self.fetch_health(metrics_url(self.me.address, Level.LIVE)), TURN_SECONDS, 0.1)
        self._configure(Start.with_log(path))

    def reconfigure(self) -> bool:
        """Rewrite the configuration file with the current options. Return False if etcd has never been configured."""
        if not self.files.configuration.is_file():
            return False
        self._configure(Start.with_log(Path(json.loads(self.files.configuration.read_bytes())["data-dir"])))
        return True

    def _configure(self, start: Start) -> bool:
        """Write the configuration file and return whether it changed."""
        return write(
            self.files.configuration,
            configuration(self.me, self.etcd, self.files, start, self.budget).encode(),
            mode=0o640,
        )

    def stop(self) -> None:
        # The unit does not exist until etcd has been started once.
        if self.services.active(UNIT):
            self.services.stop(UNIT)

    def abandon(self) -> None:
        if self.services.active(UNIT):
            self.services.kill(UNIT)

    def take_lead(self, member: Voter) -> None:
        # Removing the leader forces an election. A failed transfer costs no more than that, so ignore errors.
        with suppress(EtcdctlError):
            status = self.etcdctl.status(client_url(self.me.address))
            if status.leader_id == member.member_id:
                leader = client_url(urlsplit(member.peer_url).hostname or "")
                self.etcdctl.move_leader(leader, status.member_id)

    def remove(self, member_id: int) -> None:
        with _retry_later_if_unsafe():
            self.etcdctl.remove(self._endpoints, member_id)

    def add_learner(self, name: str, peer_url: str) -> tuple[int, str]:
        with _retry_later_if_unsafe():
            member_id, members = self.etcdctl.add_learner(self._endpoints, name, peer_url)
        # No member can join while a downgrade is enabled. Cancelling it is safe now: the members keep their storage
        # version while the list contains a member that has not started.
        self.etcdctl.cancel_downgrade(self._endpoints)
        return member_id, initial_cluster(members, member_id, name)

    def disarm(self) -> None:
        self.etcdctl.disarm(self._endpoints)

    def promote(self, member_id: int) -> None:
        with _retry_later_if_unsafe():
            self.etcdctl.promote(self._endpoints, member_id)

    def restore(self, order: RestoreOrder, data: Data, member: str) -> None:
        if self.folders.restored(data).exists():
            return
        self.folders.discard_restores()
        candidates = [folder / "snapshot.restoring" for folder in (self.volume, self.scratch)]
        try:
            self.scratch.mkdir(parents=True, exist_ok=True)
            for candidate in candidates:
                candidate.unlink(missing_ok=True)
            # Download to the disk with more free space. The volume fits two copies of a full database, but not three.
            snapshot = max(candidates, key=lambda candidate: shutil.disk_usage(candidate.parent).free)
            self.cloud.download(order.snapshot, str(snapshot))
            if (digest := sha256_of(snapshot)) != order.sha256:
                raise SnapshotError(
                    order,
                    f"snapshot {order.snapshot} is damaged: its sha256 is {digest}, but the restore request"
                    f" expects {order.sha256}. Restore another snapshot",
                )
            self._restore_file(order, snapshot, self.folders.restoring(data), member)
        except NotFoundError:
            raise SnapshotError(
                order,
                f"snapshot {order.snapshot} is not in the object store. Run `kube-ha snapshots` and choose"
                " another snapshot",
            ) from None
        except OSError as error:
            raise SnapshotError(order, f"cannot download {order.snapshot}: {describe_error(error)}") from None
        finally:
            for candidate in candidates:
                candidate.unlink(missing_ok=True)
        self.folders.keep_restored(data)

    def _restore_file(self, order: RestoreOrder, snapshot: Path, target: Path, member: str) -> None:
        needed, free = snapshot.stat().st_size + SPARE_BYTES, shutil.disk_usage(self.volume).free
        if free < needed:
            raise SnapshotError(
                order,
                f"cannot restore the snapshot: {self.volume} has {free >> 20} MiB free, but the restore needs"
                f" {needed >> 20} MiB. Delete old data in {self.volume / SET_ASIDE}",
            )
        command = [
            str(self.binaries / "etcdutl"), "snapshot", "restore", str(snapshot),
            "--name", member,
            "--data-dir", str(target),
            "--initial-cluster", order.initial_cluster,
            "--initial-cluster-token", order.token,
            "--initial-advertise-peer-urls", order.members[member],
            "--bump-revision", str(order.bump),
            "--mark-compacted",
            # A copied database has no etcd checksum. The checksum in the order was already verified.
            *(["--skip-hash-check"] if is_bare(snapshot) else []),
        ]  # fmt: skip
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            self.folders.discard_restores()
            error_lines = result.stderr.strip().splitlines() or [str(result.returncode)]
            raise SnapshotError(
                order, f"`etcdutl snapshot restore` failed for snapshot {order.snapshot}: {error_lines[-1][-300:]}"
            )

    def _first_list(self, endpoints: Sequence[str], cluster_id: int) -> tuple[ListedMember, ...] | None:
        """Query all `endpoints` in parallel, and return the first etcd member list from the cluster `cluster_id`.

        Return None if no such list arrives. One response is enough, because a quorum confirms each list.
        """
        if not endpoints:
            return None
        pool = ThreadPoolExecutor(len(endpoints))
        try:
            futures = {pool.submit(self._list, endpoint): endpoint for endpoint in endpoints}
            for future in as_completed(futures):
                response = future.result()
                if response is not None and response.cluster_id == cluster_id:
                    self._endpoints = (futures[future],)
                    return response.members
            return None
        finally:
            pool.shutdown(wait=False)

    def _list(self, endpoint: str) -> MemberList | None:
        try:
            return self.etcdctl.member_list((endpoint,), timeout=LIST_SECONDS)
        except EtcdctlError:
            return None

    def _await_turn(self) -> None:
        """Delay this etcd member's start, so that the members start one after another, sorted by name.

        A starting member compares its data with its running peers to detect corruption. There is no delay if etcd
        already has quorum.
        """
        others = sorted(
            (member for member in self.etcd.members if member.name != self.me.name), key=lambda member: member.name
        )
        earlier = [member for member in others if member.name < self.me.name]
        ready = [metrics_url(member.address, Level.LIVE) for member in earlier[-1:]]
        ready += [metrics_url(member.address, Level.SERVING) for member in others]
        deadline = time.monotonic() + TURN_SECONDS * len(earlier)
        while time.monotonic() < deadline and not parallel_any(self.fetch_health, ready):
            time.sleep(0.1)

    def _await_log(self, data: Data) -> None:
        for _ in attempts(WAL_TIMEOUT_SECONDS, 0.05):
            if self.folders.has_log(data):
                return
            # Without a log, the unit starts only if the data directory is prepared, so waiting would not help.
            if self.folders.nonce(data) is None:
                raise NotYetError(
                    f"the data directory {self.folders.path(data)} was wiped while etcd was starting. The agent"
                    " will try again"
                )
        raise NotYetError(
            f"etcd did not create its write-ahead log within {WAL_TIMEOUT_SECONDS:.0f} s of starting."
            f" To see why, run `journalctl -u {UNIT}` on this machine"
        )


def etcdctl(binaries: Path, files: Files) -> Etcdctl:
    return Etcdctl(binaries / "etcdctl", files.authority("client"), files.certificate("client"), files.key("client"))


def initial_cluster(members: MemberList, own_id: int, own_name: str) -> str:
    """Return the value of etcd's `--initial-cluster` flag for a member that is joining.

    `own_name` supplies that member's name, because etcd's member list has no name for a member that has never started.
    """
    names = {member.id: own_name if member.id == own_id else member.name for member in members.members}
    # A member that never started has no name. etcd compares only peer URLs.
    return ",".join(
        f"{names[member.id] or f'{member.id:x}'}={url}" for member in members.members for url in member.peer_urls
    )


@contextmanager
def _retry_later_if_unsafe() -> Iterator[None]:
    """Raise `NotYetError` if etcd rejects a membership change for a temporary reason.

    For example, etcd rejects changes until its members have been connected for 5 s.
    """
    try:
        yield
    except EtcdctlError as error:
        if any(reason in str(error) for reason in TEMPORARY_ERRORS):
            raise NotYetError(str(error)) from None
        raise
