"""A snapshot's content, read from the file itself: no etcd has to run for it, and no more than a page is in memory.

The file is a bbolt database (go.etcd.io/bbolt, internal/common): pages of a tree whose branches lead to leaves. etcd's
bucket `key` has an entry for every revision that is left, oldest first.
"""

import mmap
import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import ip_address
from pathlib import Path
from typing import Final, NamedTuple

from kube_ha.node.etcd.protobuf import fields
from kube_ha.node.kubernetes.stored import PROTOBUF, nested

HEADER: Final = struct.Struct("<QHHI")
"""Of a page: number, kind, how many elements, how many pages more it takes."""
BRANCH: Final = struct.Struct("<IIQ")
LEAF: Final = struct.Struct("<IIII")
META: Final = struct.Struct("<IIIIQQQQQQ")
MAGIC: Final = 0xED0CDAED

IS_BRANCH, IS_LEAF, IS_BUCKET = 0x01, 0x02, 0x01

SMALLEST_PAGE: Final = 1024
DEEPEST: Final = 20
"""A tree of a few levels holds all that fits into etcd."""

TOMBSTONE_BYTES: Final = 18
"""Length of a revision's key where that deleted something; else it is one shorter."""

Buffer = mmap.mmap | bytes


class DatabaseError(ValueError):
    """The file is not a complete etcd database."""


class Entry(NamedTuple):
    """One revision's change of a key."""

    key: bytes
    value: bytes
    deleted: bool


@dataclass(frozen=True)
class Summary:
    """The facts of a cluster's snapshot before it goes elsewhere."""

    secret: bytes | None = None
    """The Secret that was written last, as it is stored; None where there is none."""
    names: Mapping[str, list[str]] = field(default_factory=dict)
    """Kind, of those in `KINDS` → names."""
    api_address: str = ""
    """Of the Service `kubernetes`, the first of the cluster's range for Services; empty where it does not say."""


SECRETS: Final = b"/registry/secrets/"
API_SERVICE: Final = b"/registry/services/specs/default/kubernetes"
RAW, SPEC, CLUSTER_IP = 2, 2, 3
"""Fields of a `runtime.Unknown`, of a Service, and of its ServiceSpec."""

KINDS: Final[Mapping[bytes, str]] = {
    b"/registry/minions/": "Nodes",
    b"/registry/validatingwebhookconfigurations/": "webhooks",
    b"/registry/mutatingwebhookconfigurations/": "webhooks",
    b"/registry/persistentvolumes/": "PersistentVolumes",
    b"/registry/daemonsets/": "DaemonSets",
}
"""Kinds that belong to a cluster's place, and may be in the way elsewhere."""


def summary(file: Path) -> Summary:
    """Read it once, newest first. Raises `DatabaseError`."""
    secret, seen, names = None, set(), dict[str, list[str]]()
    address = ""
    for entry in newest_first(file):
        if entry.key == API_SERVICE:
            address = address or cluster_ip(entry.value)
        if secret is None and not entry.deleted and entry.key.startswith(SECRETS):
            secret = entry.value
        kind = next((prefix for prefix in KINDS if entry.key.startswith(prefix)), None)
        if kind is None or entry.key in seen:
            continue
        seen.add(entry.key)
        if not entry.deleted:
            names.setdefault(KINDS[kind], []).append(entry.key.removeprefix(kind).decode(errors="replace"))
    return Summary(secret, {kind: sorted(found) for kind, found in names.items()}, address)


def cluster_ip(service: bytes) -> str:
    """Of a Service as it is stored; empty where that cannot be read, as of an encrypted one."""
    part = service.removeprefix(PROTOBUF)
    try:
        for number in (RAW, SPEC, CLUSTER_IP):
            part = nested(part, number)
        return str(ip_address(part.decode()))
    except ValueError:
        return ""


def newest_first(file: Path) -> Iterator[Entry]:
    """The change of each remaining revision. Raises `DatabaseError`."""
    try:
        with file.open("rb") as opened, mmap.mmap(opened.fileno(), 0, access=mmap.ACCESS_READ) as content:
            tree = _Tree(content)
            for _, revision, stored in tree.bucket(b"key"):
                said = dict(fields(stored))
                key, value = said.get(1, b""), said.get(5, b"")
                if not isinstance(key, bytes) or not isinstance(value, bytes):
                    raise DatabaseError("an entry is none of etcd's")
                yield Entry(key, value, len(revision) == TOMBSTONE_BYTES)
    except DatabaseError as error:
        raise DatabaseError(f"{file.name}: {error}") from None
    except (struct.error, ValueError) as error:
        raise DatabaseError(f"{file.name}: not a complete etcd database: {error}") from None


class _Tree:
    """Buckets of a database; entries come last first."""

    def __init__(self, content: mmap.mmap) -> None:
        self._content = content
        places = [0, *(SMALLEST_PAGE << power for power in range(7))]
        found = [meta for place in places if (meta := self._meta(place)) is not None]
        if not found:
            raise DatabaseError("it does not begin as a database does")
        _, self._page_bytes, self._root, pages = max(found)
        if pages * self._page_bytes > len(content):
            raise DatabaseError(f"{len(content)} bytes are there, its pages take {pages * self._page_bytes}")
        self._left = pages
        """Pages that may still be read: in a damaged tree a branch may lead back."""

    def bucket(self, name: bytes) -> Iterator[tuple[int, bytes, bytes]]:
        """Flags, key and value of a bucket's entries."""
        for flags, key, value in self._entries(self._content, self._root * self._page_bytes):
            if flags & IS_BUCKET and key == name:
                (root,) = struct.unpack_from("<Q", value)
                # A small bucket is a page inside its entry.
                yield from self._entries(*((self._content, root * self._page_bytes) if root else (value, 16)))
                return
        raise DatabaseError(f"it has no bucket {name.decode()}: it is another program's")

    def _meta(self, place: int) -> tuple[int, int, int, int] | None:
        """Transaction, bytes of a page, root page and number of pages, as the page at `place` says; None if none."""
        at = place + HEADER.size
        if at + META.size > len(self._content):
            return None
        magic, _, page_bytes, _, root, _, _, pages, transaction, checksum = META.unpack_from(self._content, at)
        if magic != MAGIC or checksum != _fnv(self._content[at : at + META.size - 8]) or not page_bytes:
            return None
        return transaction, page_bytes, root, pages

    def _entries(self, buffer: Buffer, at: int, depth: int = 0) -> Iterator[tuple[int, bytes, bytes]]:
        _, kind, count, _ = HEADER.unpack_from(buffer, at)
        self._left -= 1
        if kind not in (IS_BRANCH, IS_LEAF) or depth > DEEPEST or self._left < -1:
            raise DatabaseError(f"the page at byte {at} is damaged")
        for element in range(at + HEADER.size + 16 * (count - 1), at, -16):
            if kind == IS_BRANCH:
                _, _, page = BRANCH.unpack_from(buffer, element)
                yield from self._entries(self._content, page * self._page_bytes, depth + 1)
            else:
                flags, offset, key_bytes, value_bytes = LEAF.unpack_from(buffer, element)
                start, middle = element + offset, element + offset + key_bytes
                yield flags, buffer[start:middle], buffer[middle : middle + value_bytes]


def _fnv(content: bytes) -> int:
    """FNV-1a of 64 bits."""
    found = 0xCBF29CE484222325
    for byte in content:
        found = (found ^ byte) * 0x100000001B3 & 0xFFFFFFFFFFFFFFFF
    return found
