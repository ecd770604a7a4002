"""A typed wrapper around etcdctl. Avoid it in frequent checks, because each call costs tens of milliseconds of CPU."""

import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path
from typing import Any, Final

from kube_ha.node.base.programs import output_of

MOVE_SECONDS: Final = 1.0
"""Timeout for an etcd leadership transfer.

Raft blocks writes during a transfer, and aborts the transfer after one election timeout (`abortLeaderTransfer` in
etcd's `raft.go`). The etcd server does not report an aborted transfer and keeps waiting, so the client needs its own
timeout.
"""


class EtcdctlError(Exception):
    """An etcdctl command failed. The message includes the command and its error."""


@dataclass(frozen=True)
class ListedMember:
    id: int
    name: str
    """The member's name, which is empty if the member has never started."""
    peer_urls: tuple[str, ...]
    learner: bool


@dataclass(frozen=True)
class MemberList:
    """A member list from a linearizable read."""

    cluster_id: int
    members: tuple[ListedMember, ...]


@dataclass(frozen=True)
class EndpointStatus:
    member_id: int
    leader_id: int
    learner: bool
    database_bytes: int
    used_bytes: int
    revision: int
    version: str
    storage_version: str
    """The oldest etcd version that can open the member's data."""
    downgrade_target: str
    """Target version of the current downgrade, or empty if no downgrade is enabled."""


class AlarmKind(IntEnum):
    """Alarm types, with etcd's numeric values."""

    NOSPACE = 1
    CORRUPT = 2


@dataclass(frozen=True)
class Alarm:
    member_id: int
    """ID of the etcd member that the alarm is about, or 0 if the etcd leader cannot tell which member is affected."""
    kind: AlarmKind


@dataclass(frozen=True)
class Etcdctl:
    """An etcdctl client with one set of certificates. Every method raises `EtcdctlError` on failure."""

    binary: Path
    certificate_authority: Path
    certificate: Path
    key: Path

    def member_list(self, endpoints: Sequence[str], timeout: float = 3) -> MemberList:
        """Return the member list. This needs a quorum. `timeout` is in seconds."""
        response = self._json(endpoints, "member", "list", timeout=timeout)
        return MemberList(response["header"]["cluster_id"], tuple(_member(entry) for entry in response["members"]))

    def known_members(self, endpoint: str) -> tuple[ListedMember, ...]:
        """Return one member's local view of the member list, which may be stale."""
        response = self._json((endpoint,), "member", "list", "--consistency=s", timeout=1)
        return tuple(_member(entry) for entry in response["members"])

    def add_learner(self, endpoints: Sequence[str], name: str, peer_url: str) -> tuple[int, MemberList]:
        response = self._json(endpoints, "member", "add", name, "--learner", f"--peer-urls={peer_url}")
        members = tuple(_member(entry) for entry in response["members"])
        return response["member"]["ID"], MemberList(response["header"]["cluster_id"], members)

    def promote(self, endpoints: Sequence[str], member_id: int) -> None:
        """Promote a learner to a voting member. etcd rejects this until the learner is in sync."""
        self._json(endpoints, "member", "promote", f"{member_id:x}")

    def remove(self, endpoints: Sequence[str], member_id: int) -> None:
        self._json(endpoints, "member", "remove", f"{member_id:x}")

    def status(self, endpoint: str) -> EndpointStatus:
        """Return the status of the member at `endpoint`. This does not need a quorum."""
        response = self._json((endpoint,), "endpoint", "status", timeout=2)[0]["Status"]
        return EndpointStatus(
            member_id=response["header"]["member_id"],
            leader_id=response.get("leader", 0),
            learner=response.get("isLearner", False),
            database_bytes=response.get("dbSize", 0),
            used_bytes=response.get("dbSizeInUse", 0),
            revision=response["header"].get("revision", 0),
            version=response["version"],
            storage_version=response.get("storageVersion", ""),
            downgrade_target=response.get("downgradeInfo", {}).get("targetVersion", ""),
        )

    def enable_downgrade(self, endpoints: Sequence[str], version: str) -> None:
        """Make the members convert their data to the format of the previous minor version."""
        self._run(endpoints, "downgrade", "enable", version, timeout=5)

    def cancel_downgrade(self, endpoints: Sequence[str]) -> None:
        """Cancel a downgrade. This succeeds even if no downgrade is enabled."""
        self._run(endpoints, "downgrade", "cancel", timeout=5)

    def move_leader(self, endpoint: str, to: int, timeout: float = MOVE_SECONDS) -> None:
        """Transfer leadership from the leader at `endpoint` to the member `to`. `timeout` is in seconds."""
        self._run((endpoint,), "move-leader", f"{to:x}", timeout=timeout)

    def defragment(self, endpoint: str) -> None:
        """Defragment an etcd member. The member serves no requests until this finishes, which takes about 1 s per 100
        MiB.
        """
        self._run((endpoint,), "defrag", timeout=120)

    def save_snapshot(self, endpoint: str, path: Path, timeout: float) -> None:
        """Save a snapshot of one etcd member to a file. The snapshot has the data from the start of the call."""
        self._run((endpoint,), "snapshot", "save", str(path), timeout=timeout)

    def has_prefix(self, endpoint: str, prefix: str) -> bool:
        return bool(self._run((endpoint,), "get", prefix, "--prefix", "--keys-only", "--limit=1", timeout=5).strip())

    def delete_prefix(self, endpoints: Sequence[str], prefix: str) -> None:
        self._run(endpoints, "del", "--prefix", prefix, timeout=5)

    def compact(self, endpoint: str, revision: int) -> None:
        """Compact the history before `revision` and wait until the space is free. Succeed if already compacted."""
        try:
            self._run((endpoint,), "compact", "--physical", str(revision), timeout=120)
        except EtcdctlError as error:
            if "has been compacted" not in str(error):
                raise

    def refresh_sizes(self, endpoint: str) -> None:
        """Make the members count their free pages again, which they do only when they write.

        A full etcd refuses to write keys, but accepts roles. Roles have no effect without etcd's authentication.
        """
        for action in ("add", "delete"):
            with suppress(EtcdctlError):  # Another agent may do the same.
                self._run((endpoint,), "role", action, "kube-ha-refresh", timeout=5)

    def alarms(self, endpoints: Sequence[str]) -> tuple[Alarm, ...]:
        response = self._json(endpoints, "alarm", "list")
        return tuple(Alarm(entry.get("memberID", 0), AlarmKind(entry["alarm"])) for entry in response.get("alarms", ()))

    def disarm(self, endpoints: Sequence[str]) -> None:
        self._run(endpoints, "alarm", "disarm", timeout=5)

    def _json(self, endpoints: Sequence[str], *arguments: str, timeout: float = 5) -> Any:
        return json.loads(self._run(endpoints, *arguments, "--write-out=json", timeout=timeout))

    def _run(self, endpoints: Sequence[str], *arguments: str, timeout: float) -> str:
        command = [
            str(self.binary),
            f"--endpoints={','.join(endpoints)}",
            f"--cacert={self.certificate_authority}",
            f"--cert={self.certificate}",
            f"--key={self.key}",
            f"--dial-timeout={min(timeout, 2):g}s",
            f"--command-timeout={timeout:g}s",
            *arguments,
        ]
        description = f"etcdctl {' '.join(arguments)} at {', '.join(endpoints)}"
        try:
            return output_of(command, EtcdctlError, timeout=timeout + 3, name=description, last_lines=1)
        except OSError as error:
            raise EtcdctlError(f"{description}: {error.strerror}: {self.binary}") from None


def _member(entry: dict[str, Any]) -> ListedMember:
    return ListedMember(
        id=entry["ID"],
        name=entry.get("name", ""),
        peer_urls=tuple(entry.get("peerURLs", ())),
        learner=entry.get("isLearner", False),
    )
