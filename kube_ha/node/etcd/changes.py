"""etcd's writes between snapshots, in the object store: how they are named, encoded and put together. Pure.

clusters/<uid>/changes/<time>-<first>-<last>.gz    all changes from one revision to another, the time is the last one's

A segment holds whole revisions. Two writers may overlap, so a revision counts once, wherever it comes from.

Its content, unpacked, is one protobuf message: field 1 is a Unix time in milliseconds and holds for what follows, field
2 a change as etcd's watch says it (`mvccpb.Event`). Readers skip fields that they do not know.
"""

import re
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final, Self

from kube_ha.node.boot.machine import Snapshots
from kube_ha.node.etcd.protobuf import field, fields
from kube_ha.node.etcd.snapshots import stamp, time_of

_NAME: Final = re.compile(r"(?P<time>[0-9]{8}T[0-9]{6}Z)-(?P<first>[0-9]+)-(?P<last>[0-9]+)\.gz")

LAG_SECONDS: Final = 5.0
"""Within so long a write is in the object store."""

TIME, EVENT = 1, 2
"""Fields of a segment."""

GZIP: Final = 31
"""zlib's number for the format of gzip."""

EMPTY: Final = 1
"""Revision of an etcd in which nothing was ever written; `etcdutl` calls that 0."""

DELETED: Final = 1
"""`mvccpb.Event.EventType`."""


class ChangeKeys:
    """Keys of one cluster's changes."""

    def __init__(self, uid: str) -> None:
        self.prefix: Final = f"clusters/{uid}/changes/"

    def segment(self, one: "Segment") -> str:
        """The changes from one revision to another."""
        return f"{self.prefix}{one.name}"

    def segments(self, listed: Iterable[str]) -> list["Segment"]:
        """Those of a listing."""
        found = (Segment.parse(key.removeprefix(self.prefix)) for key in listed)
        return [one for one in found if one is not None]


@dataclass(frozen=True)
class Segment:
    """Changes of some seconds, as a listing tells it."""

    time: int
    """Of its last change, Unix time, whole seconds."""
    first: int
    """Revision of its first change."""
    last: int

    @property
    def name(self) -> str:
        """Unique but for its content's twin."""
        return f"{stamp(self.time)}-{self.first}-{self.last}.gz"

    @classmethod
    def parse(cls, name: str) -> Self | None:
        """The segment of this name; None for what is no name of one."""
        match = _NAME.fullmatch(name)
        if match is None or (time := time_of(match["time"])) is None:
            return None
        return cls(time, int(match["first"]), int(match["last"]))


@dataclass(frozen=True)
class Change:
    """A key that was written or deleted."""

    revision: int
    key: bytes
    value: bytes = b""
    lease: int = 0
    version: int = 0
    """How often it was written since it was created; 0 where it was deleted."""
    deleted: bool = False
    time: float = 0
    """When the writer of the segment heard of it, Unix time."""


def change(event: bytes, time: float = 0) -> Change:
    """A change as etcd's watch says it. Raises `ValueError` where it is none."""
    told = dict(fields(event))
    pair = dict(fields(_bytes(told.get(2))))
    return Change(
        revision=_int(pair.get(3)), key=_bytes(pair.get(1)), value=_bytes(pair.get(5)), lease=_int(pair.get(6)),
        version=_int(pair.get(4)), deleted=told.get(1) == DELETED, time=time,
    )  # fmt: skip


class Packing:
    """A segment that is being written: its size in memory is that of its packed content."""

    def __init__(self) -> None:
        self._packer = zlib.compressobj(wbits=GZIP)
        self._packed = bytearray()
        self._time = 0
        self.first = self.last = 0

    def add(self, event: bytes, revision: int, time: float) -> None:
        """The next change, which is not older than those before."""
        told = field(EVENT, event)
        # A revision has one time, or a reader would take a part of it.
        if revision > self.last and (now := int(time * 1000)) > self._time:
            self._time = now
            told = field(TIME, now) + told
        self.first, self.last = self.first or revision, revision
        self._packed += self._packer.compress(told)

    def finish(self) -> tuple[Segment, bytes]:
        """Its name and its content. Nothing can be added any more."""
        self._packed += self._packer.flush()
        return Segment(self._time // 1000, self.first, self.last), bytes(self._packed)


def unpacked(content: bytes) -> Iterator[Change]:
    """The changes of a segment. Raises `ValueError` or `zlib.error` where it is damaged."""
    time = 0.0
    for number, value in fields(zlib.decompress(content, GZIP)):
        if number == TIME and isinstance(value, int):
            time = value / 1000
        elif number == EVENT and isinstance(value, bytes):
            yield change(value, time)


def following(segments: Iterable[Segment], revision: int) -> list[Segment]:
    """The segments that lead on from a revision without a gap, in order."""
    found: list[Segment] = []
    revision = max(revision, EMPTY)
    for one in sorted(segments, key=lambda one: one.first):
        if one.first > revision + 1:
            break
        if one.last > revision:
            found.append(one)
            revision = one.last
    return found


def reached(segments: Iterable[Segment], revision: int) -> int:
    """How far they lead on from a revision."""
    found = following(segments, revision)
    return found[-1].last if found else revision


def life_seconds(plan: Snapshots) -> float:
    """How long a segment is kept: as long as the closest snapshots are, and the one before the oldest second."""
    return float(plan.interval_seconds + (plan.keep[0].for_seconds if plan.keep else 0))


def _int(value: int | bytes | None) -> int:
    return value if isinstance(value, int) else 0


def _bytes(value: int | bytes | None) -> bytes:
    return value if isinstance(value, bytes) else b""
