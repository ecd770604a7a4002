"""Names, metadata, schedule and retention of etcd snapshots in the object store.

Keys under `clusters/<uid>/`:

    snapshots/<time>-<revision>/snapshot.db      output of `etcdctl snapshot save`
    snapshots/<time>-<revision>/metadata.json    written last; marks the snapshot as complete
    snapshots/<time>-<revision>/proof.json       result of the last restore drill
    snapshots/lock.json                          held while a snapshot is taken
    brought/<sha256>.db                          imported or point-in-time snapshot for a restore
    requests/<kind>.json, <kind>-answer.json     an operator's request and a machine's response
    requests/notice                              rewritten by a command, so that machines look for its request
    keys/<month>/<fingerprint>.wrapped           recovery keys needed to read snapshots
    inventory/<day>/<file>.yaml                  daily inventory of the cluster, suitable for diffs
    clocks/<machine>                             written to read the object store's clock

All times come from the object store, so a machine's wrong clock cannot affect dates, locks or deletions.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import StrEnum
from functools import lru_cache
from operator import attrgetter
from typing import Final, Self

from kube_ha.node.base.machine import Retention
from kube_ha.node.etcd.record import Stored

_TIME_FORMAT: Final = "%Y%m%dT%H%M%SZ"
_STAMP: Final = re.compile(r"[0-9]{8}T[0-9]{6}Z")
_NAME: Final = re.compile(rf"(?P<time>{_STAMP.pattern})-(?P<revision>[0-9]+)")
_ORDER: Final = attrgetter("time", "revision")

YOUNG_SECONDS: Final = 60.0
"""Time between a cluster's first and second snapshot."""

LEFTOVER_SECONDS: Final = 6 * 3600.0
"""Age at which an incomplete snapshot upload, which has no metadata.json, is considered abandoned."""


class Reason(StrEnum):
    SCHEDULE = "schedule"
    REQUEST = "request"
    CHANGE = "change"
    """The snapshot was taken before an etcd membership change or before a machine was replaced."""
    SURVIVOR = "survivor"
    """Snapshot taken from the disk of a member that has lost quorum."""


class Metadata(Stored):
    """Description of a snapshot, stored as `metadata.json`."""

    uid: str
    """ID of the cluster that the snapshot was taken from."""
    generation: int
    time: float
    """Unix time at which the snapshot was taken."""
    revision: int
    keys: int
    """Number of keys in the snapshot, excluding deleted keys."""
    bytes: int
    sha256: str
    etcd: str
    """Storage version of the etcd that wrote the snapshot. An older etcd cannot read the snapshot."""
    kubernetes: str
    member: str
    reason: Reason
    retain_until: float = 0
    """Unix time until which the snapshot is locked against deletion, or 0 if it is not locked."""


class Proof(Stored):
    """Result of verifying a snapshot by restoring and reading it, stored as `proof.json`."""

    time: float
    """Unix time of the verification."""
    machine: str
    proven: bool
    message: str
    """Summary of what the verification found in the restored snapshot, or the error if it failed."""
    seconds: float
    changes: str = ""
    """Error found in the log of etcd writes that the agents keep in the bucket.

    Only the writes before this snapshot are checked. The value is "" if the log is valid or does not exist.
    """


class RequestKind(StrEnum):
    SNAPSHOT = "snapshot"
    DRILL = "drill"
    UNDELETE = "undelete"
    VERSIONS = "versions"


class Request(Stored):
    """An operator's request to the agents, such as to take a snapshot. It is stored as `requests/<kind>.json`."""

    id: str
    """Random ID of the request. The response contains the same ID."""
    snapshot: str | None = None
    """Snapshot to verify or to recover objects from. None means the newest."""
    namespace: str = ""
    """Namespace whose deleted objects are recovered."""
    object: str = ""
    """Object to recover, as kind/name. Empty means all objects."""
    carry_out: bool = False
    """Whether to recreate the deleted Kubernetes objects. If false, they are only counted, as in a dry run."""
    overwrite: bool = False
    """Whether to also revert Kubernetes objects that still exist to their state in the snapshot."""
    revision: int = 0
    """etcd revision to recover Kubernetes objects from, or 0 to use the snapshot as it is.

    The etcd writes that are logged in the bucket are replayed on top of the snapshot, up to this revision.
    """
    revisions: tuple[int, ...] = ()
    """etcd revisions at which the agent reads the requested Kubernetes object, so that its versions can be compared."""
    preview: str = ""
    """ID of the dry run that this request carries out. The machine that served the dry run still has the objects."""


class Recovery(Stored):
    """The result of an undelete or of its preview."""

    is_empty: bool
    """Whether there is no object to create or change."""
    has_existing: bool
    """Whether some of the requested objects are already in the cluster."""
    has_failures: bool


class Response(Stored):
    """An agent's response to an operator's `Request`, stored as `requests/<kind>-answer.json`."""

    id: str
    snapshot: str | None = None
    """Name of the snapshot that was taken or verified."""
    error: str | None = None
    report: tuple[str, ...] = ()
    """Lines that describe the objects that were or would be recovered."""
    revision: int = 0
    """etcd revision at which the agent read the Kubernetes objects.

    The agent reaches this revision by replaying logged etcd writes on top of the snapshot. Older agents cannot replay
    writes, and return 0.
    """
    earlier_revision: int = 0
    """Revision to try next, if the requested object was already terminating in the state that was read. Otherwise 0.

    Only the agents can decrypt a Secret to see when its deletion began.
    """
    recovery: Recovery | None = None
    """None for other requests than an undelete, and from agents of release 0.4.0 and earlier."""


@dataclass(frozen=True, order=True)
class Snapshot:
    """Time and revision of a snapshot, as encoded in its name."""

    time: int
    """Unix time at which the snapshot was taken, in whole seconds."""
    revision: int
    retain_until: float = 0
    """Unix time until which the snapshot is locked against deletion.

    It is 0 if the snapshot is not locked, or if only its name was read from a bucket listing.
    """

    @property
    def name(self) -> str:
        """Name that is unique within a cluster and sorts by time."""
        return f"{stamp(self.time)}-{self.revision}"

    @classmethod
    def parse(cls, name: str) -> Self | None:
        match = _NAME.fullmatch(name)
        if match is None or (time := time_of(match["time"])) is None:
            return None
        return cls(time, int(match["revision"]))


def stamp(time: int) -> str:
    return datetime.fromtimestamp(time, UTC).strftime(_TIME_FORMAT)


def time_of(stamp: str) -> int | None:
    """Convert the timestamp in a snapshot's name to Unix time, or return None if the date is invalid."""
    try:
        # This is much faster than `strptime`, and a listing of the change log has tens of thousands of names.
        return int(datetime.fromisoformat(stamp).timestamp()) if _STAMP.fullmatch(stamp) else None
    except ValueError:
        return None


class SnapshotKeys:
    def __init__(self, uid: str) -> None:
        self._cluster = f"clusters/{uid}"
        self.prefix: Final = f"{self._cluster}/snapshots/"
        self.all_brought: Final = f"{self._cluster}/brought/"
        self.inventories: Final = f"{self._cluster}/inventory/"
        self.recovery: Final = f"{self._cluster}/keys/"
        self.lock: Final = f"{self.prefix}lock.json"
        self.notice: Final = f"{self._cluster}/requests/notice"
        self.drill_lock: Final = f"{self.prefix}drill-lock.json"

    def database(self, name: str) -> str:
        return f"{self.prefix}{name}/snapshot.db"

    def metadata(self, name: str) -> str:
        return f"{self.prefix}{name}/metadata.json"

    def proof(self, name: str) -> str:
        return f"{self.prefix}{name}/proof.json"

    def brought(self, sha256: str) -> str:
        """Return the bucket key of a snapshot that was imported for a restore.

        The cleanup of old snapshots skips this key, so the snapshot cannot disappear during the restore.
        """
        return f"{self.all_brought}{sha256}.db"

    def request(self, kind: RequestKind) -> str:
        return f"{self._cluster}/requests/{kind}.json"

    def response(self, kind: RequestKind) -> str:
        return f"{self._cluster}/requests/{kind}-answer.json"

    def clock(self, machine: str) -> str:
        """Return the bucket key that a machine writes to learn the object store's current time.

        The machine reads the time from the object's modification time.
        """
        return f"{self._cluster}/clocks/{machine}"

    def inventory(self, day: str, file: str) -> str:
        """Return the bucket key of a file in the cluster's daily inventory. `day` is a date such as 2026-11-22."""
        return f"{self.inventories}{day}/{file}.yaml"

    def recovery_keys(self, month: str, fingerprint: str) -> str:
        """Return the object name in the bucket for the cluster's recovery keys, which are needed to read its snapshots.

        The cloud encrypts the recovery keys. Each version of them is stored once per month, such as 2026-11. Each copy
        can thus be locked against deletion for as long as that month's snapshots.
        """
        return f"{self.recovery}{month}/{fingerprint}.wrapped"


@dataclass(frozen=True)
class Catalogue:
    snapshots: tuple[Snapshot, ...]
    """Complete snapshots, oldest first."""
    sizes: Mapping[str, int]
    """Size of each snapshot in bytes, by name."""
    proofs: frozenset[str]
    """Names of the snapshots that have a verification result."""
    leftovers: tuple[str, ...]
    """Names of the snapshots whose upload is incomplete."""

    @property
    def newest(self) -> Snapshot | None:
        return self.snapshots[-1] if self.snapshots else None


def catalogue(listing: Mapping[str, int], uid: str) -> Catalogue:
    """Return the snapshots in a bucket listing. `listing` maps each key under `snapshots/` to its size in bytes."""
    prefix = SnapshotKeys(uid).prefix
    files: dict[str, dict[str, int]] = {}
    for key, size in listing.items():
        name, _, file = key.removeprefix(prefix).partition("/")
        files.setdefault(name, {})[file] = size
    parsed = {name: snapshot for name in sorted(files) if (snapshot := _parse_name(name)) is not None}
    complete = [name for name in parsed if "snapshot.db" in files[name] and "metadata.json" in files[name]]
    return Catalogue(
        snapshots=tuple(sorted((parsed[name] for name in complete), key=_ORDER)),
        sizes={name: files[name]["snapshot.db"] for name in complete},
        proofs=frozenset(name for name in complete if "proof.json" in files[name]),
        leftovers=tuple(sorted(parsed.keys() - complete)),
    )


@lru_cache(maxsize=4096)
def _parse_name(name: str) -> Snapshot | None:
    """Return the snapshot that has exactly this name, or None. Every listing has mostly the same names as the last."""
    snapshot = Snapshot.parse(name)
    return snapshot if snapshot is not None and snapshot.name == name else None


def due(known: Sequence[Snapshot], interval: float, now: float) -> bool:
    """Return whether a new snapshot is due. `known` lists the existing snapshots, oldest first.

    A new cluster changes quickly, so the time between snapshots starts at `YOUNG_SECONDS`. It then doubles until it
    reaches `interval`. If a wrong clock dated a snapshot far in the future, a new snapshot is due anyway.
    """
    if not known:
        return True
    age = known[-1].time - known[0].time
    return abs(now - known[-1].time) >= min(interval, max(age, YOUNG_SECONDS))


def surplus(snapshots: Collection[Snapshot], keep: Sequence[Retention], now: float) -> list[Snapshot]:
    """Return the snapshots that may be deleted, oldest first.

    Each retention rule in `keep` has an interval and a maximum age. These snapshots are kept:

    - the newest snapshot, and all snapshots that are locked against deletion
    - all snapshots younger than the first rule's maximum age
    - for each later rule, the oldest snapshot of each interval, up to that rule's maximum age
    """
    kept = {max(snapshots)} if snapshots else set()
    kept |= {snapshot for snapshot in snapshots if snapshot.retain_until > now}
    for index, tier in enumerate(keep):
        young = [snapshot for snapshot in snapshots if now - snapshot.time < tier.for_seconds]
        kept |= set(young) if index == 0 else first_of_slots(snapshots, tier).intersection(young)
    return sorted(set(snapshots) - kept)


def first_of_slots(snapshots: Iterable[Snapshot], tier: Retention) -> set[Snapshot]:
    """Divide time into equal periods, and return the oldest snapshot of each period.

    The retention rule `tier` sets the length of a period.
    """
    first: dict[int, Snapshot] = {}
    for snapshot in sorted(snapshots, key=_ORDER, reverse=True):
        first[snapshot.time // tier.every_seconds] = snapshot
    return set(first.values())


def retention_seconds(new: Snapshot, others: Iterable[Snapshot], keep: Sequence[Retention]) -> float:
    """Return for how many seconds the snapshot `new` will be kept.

    `others` are the existing snapshots, and `keep` lists the retention rules.
    """
    longest_period = max((tier.every_seconds for tier in keep), default=0)
    present = {new, *(other for other in others if abs(new.time - other.time) < longest_period)}
    retentions = [
        tier.for_seconds for index, tier in enumerate(keep) if index == 0 or new in first_of_slots(present, tier)
    ]
    return float(max(retentions, default=0))


def drill_due(proofs: Collection[float], snapshots: Sequence[Snapshot], every: float, first: float, now: float) -> bool:
    """Return whether a restore drill is due. A drill verifies a snapshot by restoring and reading it.

    Args:
        proofs: Unix times of earlier drills.
        snapshots: Snapshots that can be verified.
        every: Seconds between drills.
        first: Seconds from the first snapshot to the first drill.
        now: Current Unix time.
    """
    if not snapshots:
        return False
    if not proofs:
        return now - min(snapshots).time >= first
    return abs(now - max(proofs)) >= every
