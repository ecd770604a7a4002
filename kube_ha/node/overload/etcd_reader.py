"""Ask etcd what it stores and what is being written. This works while the API servers are down.

The field numbers are those of etcd's `rpc.proto` and `kv.proto`.
"""

import time
from collections.abc import Iterator
from contextlib import AbstractContextManager
from itertools import groupby
from typing import Any, Final, NamedTuple

from kube_ha.node.base.step import Context
from kube_ha.node.etcd.client.grpc import Connection
from kube_ha.node.etcd.client.protobuf import field, fields
from kube_ha.node.etcd.client.watch import ALL_KEYS, Watch, connected_with
from kube_ha.node.keys.master_keys import PKI
from kube_ha.node.overload.usage import Amount, Group, group_of, total

TIMEOUT_SECONDS: Final = 10.0
SERIALIZABLE, KEYS_ONLY, COUNT_ONLY = field(7, 1), field(8, 1), field(9, 1)
PAGE_KEYS: Final = 5000
OLD_PAGE_KEYS: Final = 200
"""Page size for etcd 3.6, which loads the values of a page even if only the keys are wanted."""
SAMPLES: Final = 12
KEYS_PER_SAMPLE: Final = 50
WATCH_BYTES: Final = 16 * 1024**2
ROUTINE_UPDATES: Final = frozenset({"leases", "masterleases", "nodes", "pods", "endpoints", "endpointslices"})
"""Resources that a healthy cluster updates all the time. Only their new or large objects count as growth."""
ROUTINE_BYTES: Final = 100_000


class Status(NamedTuple):
    used_bytes: int
    revision: int
    is_full: bool
    version: str


def connect(context: Context) -> AbstractContextManager[Connection]:
    """Connect through the local etcd proxy, as the API server does. Raises `OSError`."""
    pki = context.paths.root / PKI
    client = pki / "apiserver-etcd-client"
    return connected_with("127.0.0.1", pki / "etcd/ca.crt", client.with_suffix(".crt"), client.with_suffix(".key"))


def status(connection: Connection) -> Status:
    response = _call(connection, "Maintenance/Status", b"")
    found = dict(response)
    is_full = any(number == 8 and b"NOSPACE" in value for number, value in response)
    return Status(found.get(9, 0), _decode(found[1]).get(3, 0), is_full, found[2].decode())


def count(connection: Connection) -> int:
    return int(dict(_call(connection, "KV/Range", ALL_KEYS + SERIALIZABLE + COUNT_ONLY)).get(4, 0))


def compact(connection: Connection, revision: int) -> None:
    _call(connection, "KV/Compact", field(1, revision))


def stored(connection: Connection) -> dict[Group, Amount]:
    """Count the objects of each group, and estimate their size from a sample."""
    parts = []
    for group, found in groupby(_keys(connection), group_of):
        keys = list(found)
        sample = keys[:: max(1, min(len(keys) // SAMPLES, KEYS_PER_SAMPLE))]
        size = sum(len(pair) for key in sample for pair in _range(connection, field(1, key)))
        parts.append((group, Amount(size * len(keys) / len(sample), len(keys))))
    return total(parts)


def written(connection: Connection, seconds: float) -> dict[Group, Amount]:
    """Return the writes of the next `seconds`. The connection's next call ends the watch."""
    # A watch from an earlier revision would make etcd load all writes since then at once.
    watch, deadline, parts, size = Watch(connection, 0), time.monotonic() + seconds, [], 0
    while size < WATCH_BYTES and (left := deadline - time.monotonic()) > 0:
        for encoded in watch.events(left):
            size += len(encoded)
            event = _decode(encoded)
            pair, is_deletion = _decode(event[2]), event.get(1)
            group, is_new = group_of(pair[1]), pair.get(4) == 1
            is_routine = not is_new and group.resource in ROUTINE_UPDATES and len(encoded) < ROUTINE_BYTES
            if not (is_deletion or is_routine):
                parts.append((group, Amount(len(encoded), is_new)))
    return total(parts)


def _keys(connection: Connection) -> Iterator[bytes]:
    start, limit = b"\0", OLD_PAGE_KEYS if status(connection).version.startswith("3.6.") else PAGE_KEYS
    while page := _range(connection, field(1, start) + field(2, b"\0") + field(3, limit) + KEYS_ONLY):
        keys = [_decode(pair)[1] for pair in page]
        yield from keys
        start = keys[-1] + b"\0"


def _range(connection: Connection, request: bytes) -> list[bytes]:
    return [value for number, value in _call(connection, "KV/Range", request + SERIALIZABLE) if number == 2]


def _call(connection: Connection, method: str, request: bytes) -> list[tuple[int, Any]]:
    return list(fields(connection.call(f"etcdserverpb.{method}", request, TIMEOUT_SECONDS)))


def _decode(message: bytes) -> dict[int, Any]:
    return dict(fields(message))
