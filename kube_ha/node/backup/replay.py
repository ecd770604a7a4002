"""Builds a snapshot for any point in time by replaying the change log on an earlier snapshot in a temporary etcd.

Each revision is replayed as one transaction and must get its original revision number. The result has the same etcd
hash as a snapshot taken at that time, and can be used like any other snapshot.
"""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from typing import Final

from kube_ha.node.backup.changes import EMPTY, Change
from kube_ha.node.backup.snapshot_file import append_checksum, raise_if_machine_fault, timeout_for_size
from kube_ha.node.backup.throwaway import ThrowawayError, log_tail, restore
from kube_ha.node.base.programs import output_of
from kube_ha.node.etcd.client.grpc import Connection, GrpcError, RefusedCallError
from kube_ha.node.etcd.client.protobuf import field, fields

SOCKET: Final = "client:1"
"""File name of the temporary etcd's Unix socket. It is in a private directory, so the connection needs no TLS."""

QUOTA_BYTES: Final = 16 * 1024**3
MAX_TXN_OPS: Final = 1_000_000
"""Value of `--max-txn-ops` for the temporary etcd.

It is high because each revision is replayed as one transaction, and an expiring lease can delete any number of keys in
one revision.
"""
REQUEST_BYTES: Final = 64 * 1024**2

LEASE_SECONDS: Final = 3600
"""TTL of the etcd leases that are recreated when the change log is replayed on a snapshot.

The change log does not record the original TTL. One hour matches the TTL of Kubernetes Events. For other leases the
value matters little, because Kubernetes renews them.
"""
RENEWAL_SECONDS: Final = 3.0
"""Interval at which etcd leases are renewed while the change log is replayed.

No lease may expire during the replay, because that would add a revision. The shortest TTL in Kubernetes is 10 s.
"""

STOP_SECONDS: Final = 60.0
START_SECONDS: Final = 60.0


class ReplayError(Exception):
    """The recorded etcd writes cannot be replayed on the snapshot. The message names the revision that failed."""


@dataclass(frozen=True)
class Tools:
    """Paths of the etcd binaries, and a command prefix such as `nice`."""

    etcd: Path
    etcdutl: Path
    prefix: Sequence[str] = ()


def replay(
    tools: Tools, snapshot: Path, revision: int, changes: Iterable[Change], result: Path, *, compact: int = 0
) -> int:
    """Apply `changes` to a snapshot, write the resulting snapshot, and return its revision.

    Args:
        tools: The etcd binaries.
        snapshot: The snapshot file to start from.
        revision: The revision of `snapshot`.
        changes: The changes after `revision`, in order.
        result: The file to write.
        compact: The revision to compact to at the end, or 0 for no compaction.

    Raises:
        ReplayError: A revision is missing.
        ThrowawayError: etcd failed to start or rejected a change.
    """
    # Use the system's temporary directory, because Unix socket paths must be short.
    with tempfile.TemporaryDirectory(prefix="kube-ha-") as work_dir, _data_directory(result) as data:
        restore(tools.etcdutl, snapshot, data, tools.prefix)
        with run_etcd(tools, data, Path(work_dir), snapshot.stat().st_size) as connection:
            replayer = Replayer(connection)
            if replayer.revision != max(revision, EMPTY):
                raise ReplayError(
                    f"cannot replay the change log, because {snapshot.name} is at revision {replayer.revision}"
                    f" instead of the expected revision {revision}"
                )
            for number, group in groupby(changes, key=lambda change: change.revision):
                replayer.write(number, list(group))
            if compact:
                # etcd rejects the call if the snapshot is already compacted to this revision.
                with suppress(RefusedCallError):
                    connection.call("etcdserverpb.KV/Compact", field(1, compact) + field(2, 1))
            replayer.check()
        shutil.move(data / "member" / "snap" / "db", result)
    append_checksum(result)
    return replayer.revision


class Replayer:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.revision, self._leases = self._state()
        self._renewed = time.monotonic()

    def write(self, revision: int, changes: Sequence[Change]) -> None:
        if revision != self.revision + 1:
            raise missing_revision(self.revision, revision)
        if time.monotonic() - self._renewed >= RENEWAL_SECONDS:
            self._renew()
        for lease in {change.lease for change in changes} - self._leases - {0}:
            self._connection.call("etcdserverpb.Lease/LeaseGrant", field(1, LEASE_SECONDS) + field(2, lease))
            self._leases.add(lease)
        response = self._connection.call(
            "etcdserverpb.KV/Txn", b"".join(field(2, _operation(change)) for change in changes)
        )
        if (actual := _revision(response)) != revision:
            raise ReplayError(
                f"replaying the change log failed. The temporary etcd assigned revision {actual} to writes"
                f" that originally had revision {revision}"
            )
        self.revision = revision

    def check(self) -> None:
        """Raise `ReplayError` if etcd's revision changed after the last replayed write."""
        if (current := self._state()[0]) != self.revision:
            raise ReplayError(
                "replaying the change log failed, because the temporary etcd changed its data unexpectedly."
                f" Its revision is {current}, but the last replayed revision is {self.revision}"
            )

    def _renew(self) -> None:
        for lease in self._leases:
            self._connection.call("etcdserverpb.Lease/LeaseKeepAlive", field(1, lease))
        self._renewed = time.monotonic()

    def _state(self) -> tuple[int, set[int]]:
        response = self._connection.call("etcdserverpb.Lease/LeaseLeases", b"")
        leases = [
            dict(fields(value)).get(1) for number, value in fields(response) if number == 2 and isinstance(value, bytes)
        ]
        return _revision(response), {lease for lease in leases if isinstance(lease, int)}


def missing_revision(last: int, following: int) -> ReplayError:
    return ReplayError(
        f"revision {last + 1} is missing from the change log, which jumps from revision {last} to {following}. Later"
        " writes cannot be restored"
    )


def _operation(change: Change) -> bytes:
    """Encode a change as an `etcdserverpb.RequestOp`."""
    if change.deleted:
        return field(3, field(1, change.key))
    return field(2, field(1, change.key) + field(2, change.value) + field(3, change.lease))


def _revision(response: bytes) -> int:
    header = dict(fields(response)).get(1)
    revision = dict(fields(header)).get(3) if isinstance(header, bytes) else None
    return revision if isinstance(revision, int) else 0


@contextmanager
def _data_directory(result: Path) -> Iterator[Path]:
    """Yield a temporary etcd data directory on the same disk as the file `result`.

    The database can then be renamed to `result` instead of being copied.
    """
    with tempfile.TemporaryDirectory(dir=result.parent) as folder:
        yield Path(folder) / "data"


@contextmanager
def run_etcd(tools: Tools, data: Path, work_dir: Path, size: int) -> Iterator[Connection]:
    """Start etcd on `data` and yield a connection. On a normal exit, wait for etcd to flush its data and stop."""
    command = [
        *tools.prefix,
        str(tools.etcd),
        f"--data-dir={data}",
        "--unsafe-no-fsync",
        f"--listen-client-urls=unix://{SOCKET}",
        f"--advertise-client-urls=unix://{SOCKET}",
        "--listen-peer-urls=unix://peer:1",
        f"--quota-backend-bytes={QUOTA_BYTES}",
        f"--max-txn-ops={MAX_TXN_OPS}",
        f"--max-request-bytes={REQUEST_BYTES}",
        "--log-level=error",
    ]
    log = work_dir / "etcd.log"
    with log.open("wb") as output:
        etcd = subprocess.Popen(
            command, stdout=output, stderr=output, cwd=work_dir, env={**os.environ, "GOMAXPROCS": "2"}
        )
    try:
        with _wait_for_connection(etcd, work_dir, log, timeout_for_size(size, START_SECONDS)) as connection:
            yield connection
        etcd.send_signal(signal.SIGTERM)
        etcd.wait(timeout_for_size(size, STOP_SECONDS))
    except (GrpcError, ConnectionError) as error:
        with suppress(subprocess.TimeoutExpired):
            raise_if_machine_fault("the temporary etcd", etcd.wait(0.5), log_tail(log))
        raise ThrowawayError(f"etcd: {error}: {log_tail(log)}") from None
    except subprocess.TimeoutExpired:
        raise ThrowawayError(
            "replaying the change log failed, because the temporary etcd that runs the replay did not stop in time"
        ) from None
    finally:
        etcd.kill()
        etcd.wait()


def _wait_for_connection(etcd: "subprocess.Popen[bytes]", work_dir: Path, log: Path, seconds: float) -> Connection:
    deadline = time.monotonic() + seconds
    while True:
        unix_socket = socket.socket(socket.AF_UNIX)
        try:
            unix_socket.connect(str(work_dir / SOCKET))
        except OSError as error:
            unix_socket.close()
            if etcd.poll() is not None or time.monotonic() > deadline:
                raise_if_machine_fault("the temporary etcd", etcd.poll(), log_tail(log))
                raise ThrowawayError(f"the temporary etcd did not start: {log_tail(log) or error}") from None
            time.sleep(0.05)
        else:
            return Connection(unix_socket)


def hash_of(tools: Tools, snapshot: Path, revision: int) -> tuple[int, int]:
    """Return two values: etcd's hash of the snapshot's data up to `revision`, and the snapshot's compaction revision.

    Two hashes are comparable only if their compaction revisions are equal.
    """
    command = [*tools.prefix, str(tools.etcdutl), "hashkv", str(snapshot), f"--rev={revision}", "--write-out=json"]
    seconds = timeout_for_size(snapshot.stat().st_size)
    output = json.loads(output_of(command, ThrowawayError, timeout=seconds, name="etcdutl hashkv", last_lines=1))
    return int(output["hash"]), int(output["compactRevision"])
