"""etcd's snapshots in the object store: how they are named, what is known of each, when one is due, which are kept.

clusters/<uid>/snapshots/<time>-<revision>/snapshot.db      as `etcdctl snapshot save` writes it
clusters/<uid>/snapshots/<time>-<revision>/metadata.json    written last: without it there is no snapshot
clusters/<uid>/snapshots/<time>-<revision>/proof.json       what the last restore drill of it found
clusters/<uid>/snapshots/lock.json                          held by whoever takes one
clusters/<uid>/brought/<sha256>.db                          of another cluster or of any second, for a restore
clusters/<uid>/requests/<kind>.json, <kind>-answer.json     a person asks, a machine answers
clusters/<uid>/keys/<month>/<fingerprint>.wrapped           the keys that reading a snapshot takes
clusters/<uid>/inventory/<day>/<file>.yaml                  what a person wants to see, diffable from day to day
clusters/<uid>/clocks/<machine>                             written to learn what time it is by the store

Times are the object store's: a machine whose clock is wrong dates, locks and deletes nothing by it.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import StrEnum
from typing import Final, Self

from kube_ha.node.boot.machine import Retention
from kube_ha.node.etcd.record import Stored

_TIME_FORMAT: Final = "%Y%m%dT%H%M%SZ"
_NAME: Final = re.compile(r"(?P<time>[0-9]{8}T[0-9]{6}Z)-(?P<revision>[0-9]+)")

YOUNG_SECONDS: Final = 60.0
"""From a cluster's first snapshot to its second."""

LEFTOVER_SECONDS: Final = 6 * 3600.0
"""An upload without metadata that is older than this has no machine behind it any more."""


class Reason(StrEnum):
    """Why a snapshot was taken."""

    SCHEDULE = "schedule"
    REQUEST = "request"
    CHANGE = "change"
    """Before a membership change, or before this machine's replacement."""
    SURVIVOR = "survivor"
    """From the disk of a member that is left without a quorum."""


class Metadata(Stored):
    """`metadata.json`."""

    uid: str
    """The cluster that it is of."""
    generation: int
    time: float
    """Unix time."""
    revision: int
    keys: int
    """Keys in it that are not deleted."""
    bytes: int
    sha256: str
    etcd: str
    """Version of etcd's storage: an older etcd cannot read it."""
    kubernetes: str
    member: str
    reason: Reason
    retain_until: float = 0
    """Unix time until which the store refuses to delete it; 0 where it is not locked."""


class Proof(Stored):
    """`proof.json`: whether the snapshot was restored and read."""

    time: float
    """Unix time."""
    machine: str
    proven: bool
    message: str
    """The comparison or the problem, in words."""
    seconds: float
    changes: str = ""
    """The fault in the changes that lead to it; empty if they are good, or if there are none."""


class RequestKind(StrEnum):
    """The kinds of operators' requests to the machines."""

    SNAPSHOT = "snapshot"
    DRILL = "drill"
    UNDELETE = "undelete"
    VERSIONS = "versions"


class Request(Stored):
    """`requests/<kind>.json`."""

    id: str
    """Random: the answer bears it."""
    snapshot: str | None = None
    """Of a drill, and of what comes back: which one, else the newest."""
    namespace: str = ""
    """Whose deleted objects come back."""
    object: str = ""
    """Which one, as kind/name; empty: all."""
    carry_out: bool = False
    """Whether they are created, and not only counted."""
    overwrite: bool = False
    """Whether objects that are there become what they were, too."""
    revision: int = 0
    """Writes after the snapshot count up to this revision; 0: none."""
    revisions: tuple[int, ...] = ()
    """At which an object is compared with itself."""


class Response(Stored):
    """`requests/<kind>-answer.json`."""

    id: str
    snapshot: str | None = None
    """Name of the snapshot that was taken, or drilled."""
    error: str | None = None
    report: tuple[str, ...] = ()
    """The objects that came back, or would, in words."""
    revision: int = 0
    """As `Request.revision`; 0 also where an agent of an earlier version answers, which knows snapshots only."""


@dataclass(frozen=True, order=True)
class Snapshot:
    """A snapshot as a listing tells it."""

    time: int
    """Unix time, whole seconds."""
    revision: int
    retain_until: float = 0
    """As `Metadata`; a listing does not tell it."""

    @property
    def name(self) -> str:
        """Unique in a cluster, and in order of time."""
        return f"{stamp(self.time)}-{self.revision}"

    @classmethod
    def parse(cls, name: str) -> Self | None:
        """The snapshot of this name; None for what is no name of one."""
        match = _NAME.fullmatch(name)
        if match is None or (time := time_of(match["time"])) is None:
            return None
        return cls(time, int(match["revision"]))


def stamp(time: int) -> str:
    """A Unix time as names have it."""
    return datetime.fromtimestamp(time, UTC).strftime(_TIME_FORMAT)


def time_of(stamp: str) -> int | None:
    """The Unix time that a name has; None for a day or an hour that there is not."""
    try:
        return int(datetime.strptime(stamp, _TIME_FORMAT).replace(tzinfo=UTC).timestamp())
    except ValueError:
        return None


class SnapshotKeys:
    """Keys of one cluster's snapshots and of what belongs to them."""

    def __init__(self, uid: str) -> None:
        self._cluster = f"clusters/{uid}"
        self.prefix: Final = f"{self._cluster}/snapshots/"
        self.all_brought: Final = f"{self._cluster}/brought/"
        self.inventories: Final = f"{self._cluster}/inventory/"
        self.recovery: Final = f"{self._cluster}/keys/"
        self.lock: Final = f"{self.prefix}lock.json"
        self.drill_lock: Final = f"{self.prefix}drill-lock.json"

    def database(self, name: str) -> str:
        """The key of the file for `etcdutl snapshot restore`."""
        return f"{self.prefix}{name}/snapshot.db"

    def metadata(self, name: str) -> str:
        """`Metadata`."""
        return f"{self.prefix}{name}/metadata.json"

    def proof(self, name: str) -> str:
        """`Proof`."""
        return f"{self.prefix}{name}/proof.json"

    def brought(self, sha256: str) -> str:
        """A snapshot that somebody brought: nobody thins it while members restore it."""
        return f"{self.all_brought}{sha256}.db"

    def request(self, kind: RequestKind) -> str:
        """`Request`."""
        return f"{self._cluster}/requests/{kind}.json"

    def response(self, kind: RequestKind) -> str:
        """`Response`."""
        return f"{self._cluster}/requests/{kind}-answer.json"

    def clock(self, machine: str) -> str:
        """Only the time at which it was written counts, not its content."""
        return f"{self._cluster}/clocks/{machine}"

    def inventory(self, day: str, file: str) -> str:
        """A file of the cluster's inventory of a day such as 2026-11-22."""
        return f"{self.inventories}{day}/{file}.yaml"

    def recovery_keys(self, month: str, fingerprint: str) -> str:
        """Keys without which a snapshot cannot be read, wrapped by the cloud: one object per version of them and month
        such as 2026-11, so that each can be locked for as long as the snapshots of that month are.
        """
        return f"{self.recovery}{month}/{fingerprint}.wrapped"


@dataclass(frozen=True)
class Catalogue:
    """The objects under a cluster's `snapshots/`."""

    snapshots: tuple[Snapshot, ...]
    """Complete ones, oldest first."""
    sizes: Mapping[str, int]
    """Name → bytes."""
    proofs: frozenset[str]
    """Names of those that have a proof."""
    leftovers: tuple[str, ...]
    """Names of uploads that never became a snapshot."""

    @property
    def newest(self) -> Snapshot | None:
        """The newest snapshot."""
        return self.snapshots[-1] if self.snapshots else None


def catalogue(listing: Mapping[str, int], uid: str) -> Catalogue:
    """Read a listing of `SnapshotKeys(uid).prefix`: key → bytes."""
    prefix = SnapshotKeys(uid).prefix
    files: dict[Snapshot, dict[str, int]] = {}
    for key, size in listing.items():
        name, _, file = key.removeprefix(prefix).partition("/")
        if (snapshot := Snapshot.parse(name)) is not None:
            files.setdefault(snapshot, {})[file] = size
    complete = {snapshot for snapshot, found in files.items() if {"snapshot.db", "metadata.json"} <= found.keys()}
    return Catalogue(
        snapshots=tuple(sorted(complete)),
        sizes={snapshot.name: files[snapshot]["snapshot.db"] for snapshot in complete},
        proofs=frozenset(snapshot.name for snapshot in complete if "proof.json" in files[snapshot]),
        leftovers=tuple(snapshot.name for snapshot in sorted(files.keys() - complete)),
    )


def due(known: Sequence[Snapshot], interval: float, now: float) -> bool:
    """Whether it is time for the next one after those that are `known`, oldest first.

    A young cluster is set up in its first minutes: until the interval is reached, the time to the next one doubles.
    One from the future says that a clock is wrong, not that all is well.
    """
    if not known:
        return True
    age = known[-1].time - known[0].time
    return abs(now - known[-1].time) >= min(interval, max(age, YOUNG_SECONDS))


def surplus(snapshots: Collection[Snapshot], keep: Sequence[Retention], now: float) -> list[Snapshot]:
    """Which snapshots may be deleted, oldest first.

    Kept are the newest, all that are younger than the first tier keeps (what a person asked for lives as long as
    what was scheduled), of every later tier the oldest of each slot of its pace while it is young enough, and what
    is locked.
    """
    kept = {max(snapshots)} if snapshots else set()
    kept |= {one for one in snapshots if one.retain_until > now}
    for index, tier in enumerate(keep):
        young = [one for one in snapshots if now - one.time < tier.for_seconds]
        kept |= set(young) if index == 0 else first_of_slots(snapshots, tier).intersection(young)
    return sorted(set(snapshots) - kept)


def first_of_slots(snapshots: Iterable[Snapshot], tier: Retention) -> set[Snapshot]:
    """The oldest snapshot of each slot of a tier's pace: one that later ones do not push out."""
    first: dict[int, Snapshot] = {}
    for one in sorted(snapshots, reverse=True):
        first[one.time // tier.every_seconds] = one
    return set(first.values())


def life_seconds(new: Snapshot, others: Iterable[Snapshot], keep: Sequence[Retention]) -> float:
    """How long `surplus` will keep a snapshot that is taken now beside `others`, seconds."""
    present = {*others, new}
    lives = [tier.for_seconds for index, tier in enumerate(keep) if index == 0 or new in first_of_slots(present, tier)]
    return float(max(lives, default=0))


def drill_due(proofs: Collection[float], snapshots: Sequence[Snapshot], every: float, first: float, now: float) -> bool:
    """Whether it is time for a restore drill.

    Args:
        proofs: times of the drills that are known.
        snapshots: those that could be drilled.
        every: seconds between two drills.
        first: seconds from the first snapshot to the first drill.
        now: Unix time.
    """
    if not snapshots:
        return False
    if not proofs:
        return now - min(snapshots).time >= first
    return abs(now - max(proofs)) >= every
