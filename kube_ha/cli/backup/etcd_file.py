"""Reads an etcd snapshot file directly, without running etcd and without loading the file into memory.

The file is a bbolt database (go.etcd.io/bbolt, internal/common): a B+ tree of branch and leaf pages. etcd's bucket
`key` has one entry for each revision that was not compacted, oldest first.
"""

import os
import re
import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import ip_address
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

from kube_ha.cli.backup.stored import text_field
from kube_ha.node.etcd.client.protobuf import fields

HEADER: Final = struct.Struct("<QHHI")
"""Binary layout of a bbolt page header: page ID, flags, element count and number of overflow pages."""
BRANCH: Final = struct.Struct("<IIQ")
LEAF: Final = struct.Struct("<IIII")
META: Final = struct.Struct("<IIIIQQQQQQ")
MAGIC: Final = 0xED0CDAED

IS_BRANCH, IS_LEAF, IS_BUCKET = 0x01, 0x02, 0x01

SMALLEST_PAGE: Final = 1024
MAX_DEPTH: Final = 20
"""Maximum depth of the B+ tree in a snapshot file. A deeper tree means that the file is damaged.

Even the largest etcd database needs only a few levels.
"""

TOMBSTONE_BYTES: Final = 18
"""Length of the bbolt key of a deletion record (a tombstone) in etcd's database.

The keys of all other records are 17 bytes long.
"""

Buffer = bytes


class DatabaseError(ValueError):
    """The file is not a complete etcd database."""


class Entry(NamedTuple):
    key: bytes
    value: bytes
    deleted: bool


@dataclass(frozen=True)
class Summary:
    """Facts about a snapshot that matter when it is restored into another cluster."""

    secret: bytes | None = None
    """Raw value of the most recently written Kubernetes Secret in the snapshot, or None if the snapshot has no Secret.
    """
    names: Mapping[str, list[str]] = field(default_factory=dict)
    api_address: str = ""
    """ClusterIP of the Service `kubernetes`, which is the first address of the Service range. Empty if unknown."""
    kubernetes: str = ""
    """Highest Kubernetes version of kubeadm's configuration and of the kubelets, such as 1.37.2. Empty if unknown."""


SECRETS: Final = b"/registry/secrets/"
API_SERVICE: Final = b"/registry/services/specs/default/kubernetes"
RAW, SPEC, CLUSTER_IP = 2, 2, 3
"""Protobuf field numbers of `runtime.Unknown.raw`, `Service.spec` and `ServiceSpec.clusterIP`."""
NODES: Final = b"/registry/minions/"
KUBELET_VERSION: Final = (RAW, 3, 7, 7)
"""Protobuf field numbers of `Node.status.nodeInfo.kubeletVersion`."""
KUBEADM: Final = b"/registry/configmaps/kube-system/kubeadm-config"

KINDS: Final[Mapping[bytes, str]] = {
    NODES: "Nodes",
    b"/registry/validatingwebhookconfigurations/": "webhooks",
    b"/registry/mutatingwebhookconfigurations/": "webhooks",
    b"/registry/persistentvolumes/": "PersistentVolumes",
    b"/registry/daemonsets/": "DaemonSets",
}
"""Maps etcd key prefixes to the kinds of Kubernetes object that depend on their cluster's environment.

These objects may cause problems after a restore into another cluster.
"""


def summarize(file: Path) -> Summary:
    secret, seen, names = None, set(), dict[str, list[str]]()
    address, versions = "", list[tuple[int, ...]]()
    for entry in newest_first(file):
        if entry.key == API_SERVICE:
            address = address or cluster_ip(entry.value)
        if secret is None and not entry.deleted and entry.key.startswith(SECRETS):
            secret = entry.value
        kind = next((prefix for prefix in KINDS if entry.key.startswith(prefix)), None)
        if (kind is None and entry.key != KUBEADM) or entry.key in seen:
            continue
        seen.add(entry.key)
        versions += version_of(entry)
        if kind is not None and not entry.deleted:
            names.setdefault(KINDS[kind], []).append(entry.key.removeprefix(kind).decode(errors="replace"))
    kubernetes = ".".join(map(str, max(versions, default=())))
    return Summary(secret, {kind: sorted(kind_names) for kind, kind_names in names.items()}, address, kubernetes)


def version_of(entry: Entry) -> Iterator[tuple[int, ...]]:
    """Yield the Kubernetes version that a Node or kubeadm's ConfigMap names, if the value is readable."""
    text = text_field(entry.value, KUBELET_VERSION).encode() if entry.key.startswith(NODES) else b""
    if entry.key == KUBEADM:
        text = entry.value.partition(b"kubernetesVersion: ")[2]
    if match := re.match(rb"v(1)\.(\d{1,3})\.(\d{1,3})", text):
        yield tuple(map(int, match.groups()))


def cluster_ip(service: bytes) -> str:
    """Return a stored Service's ClusterIP, or "" if the value is unreadable, for example because it is encrypted."""
    try:
        return str(ip_address(text_field(service, (RAW, SPEC, CLUSTER_IP))))
    except ValueError:
        return ""


def newest_first(file: Path) -> Iterator[Entry]:
    """Yield every write and deletion that an etcd snapshot file holds, newest revision first.

    Raises:
        DatabaseError: The file is damaged.
    """
    try:
        with file.open("rb") as opened:
            tree = _Tree(opened)
            for _, revision, stored in tree.bucket(b"key"):
                record = dict(fields(stored))
                key, value = record.get(1, b""), record.get(5, b"")
                if not isinstance(key, bytes) or not isinstance(value, bytes):
                    raise DatabaseError("the snapshot is damaged: it contains a record that is not in etcd's format")
                yield Entry(key, value, len(revision) == TOMBSTONE_BYTES)
    except DatabaseError as error:
        raise DatabaseError(f"{file.name}: {error}") from None
    except (struct.error, ValueError) as error:
        raise DatabaseError(f"{file.name} is damaged or is not an etcd snapshot: {error}") from None


class _Tree:
    """Reader for the buckets of a bbolt database. Yields entries in reverse order."""

    def __init__(self, file: BinaryIO) -> None:
        self._file, self._bytes = file, file.seek(0, os.SEEK_END)
        offsets = [0, *(SMALLEST_PAGE << power for power in range(7))]
        metas = [meta for offset in offsets if (meta := self._meta(offset)) is not None]
        if not metas:
            raise DatabaseError("the file has no valid database header, so it is damaged or is not an etcd snapshot")
        _, self._page_bytes, self._root, pages = max(metas)
        if pages * self._page_bytes > self._bytes:
            raise DatabaseError(
                f"the file is truncated: it has {self._bytes} bytes, but should have {pages * self._page_bytes}"
            )
        self._pages_left = pages
        """Number of database pages that may still be read. This limit prevents an endless loop in a damaged file."""

    def bucket(self, name: bytes) -> Iterator[tuple[int, bytes, bytes]]:
        for flags, key, value in self._entries(self._page(self._root)):
            if flags & IS_BUCKET and key == name:
                (root,) = struct.unpack_from("<Q", value)
                # A small bucket is stored inline, as a page inside its own entry.
                yield from self._entries(self._page(root) if root else value[16:])
                return
        raise DatabaseError(
            f"the file is not an etcd snapshot: its database has no section (bbolt bucket) named {name.decode()!r}"
        )

    def _meta(self, offset: int) -> tuple[int, int, int, int] | None:
        """Return the transaction ID, page size, root page and page count from a meta page, or None if it is invalid."""
        meta = self._read(offset + HEADER.size, META.size)
        if len(meta) < META.size:
            return None
        magic, _, page_bytes, _, root, _, _, pages, transaction, checksum = META.unpack(meta)
        if magic != MAGIC or checksum != _fnv(meta[:-8]) or not page_bytes:
            return None
        return transaction, page_bytes, root, pages

    def _read(self, at: int, count: int) -> bytes:
        return os.pread(self._file.fileno(), count, at) if at < self._bytes else b""

    def _page(self, number: int) -> Buffer:
        """Read a page with its overflow pages. A memory map would keep the whole file in the process's resident set."""
        at = number * self._page_bytes
        page = self._read(at, self._page_bytes)
        *_, overflow = HEADER.unpack_from(page)
        self._pages_left -= 1 + overflow
        if self._pages_left < 0:
            raise DatabaseError(f"the snapshot is damaged: the database page at byte {at} is invalid")
        return self._read(at, (1 + overflow) * self._page_bytes) if overflow else page

    def _entries(self, buffer: Buffer, depth: int = 0) -> Iterator[tuple[int, bytes, bytes]]:
        _, kind, count, _ = HEADER.unpack_from(buffer)
        if kind not in (IS_BRANCH, IS_LEAF) or depth > MAX_DEPTH:
            raise DatabaseError("the snapshot is damaged: a database page is invalid")
        for element in range(HEADER.size + 16 * (count - 1), 0, -16):
            if kind == IS_BRANCH:
                _, _, page = BRANCH.unpack_from(buffer, element)
                yield from self._entries(self._page(page), depth + 1)
            else:
                flags, offset, key_bytes, value_bytes = LEAF.unpack_from(buffer, element)
                start, middle = element + offset, element + offset + key_bytes
                if middle + value_bytes > len(buffer):
                    raise DatabaseError("the snapshot is damaged: a record extends past the end of its database page")
                yield flags, buffer[start:middle], buffer[middle : middle + value_bytes]


def _fnv(content: bytes) -> int:
    digest = 0xCBF29CE484222325
    for byte in content:
        digest = (digest ^ byte) * 0x100000001B3 & 0xFFFFFFFFFFFFFFFF
    return digest
