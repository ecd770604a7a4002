"""A snapshot of any second: an earlier one, and what was written since, through a throwaway etcd.

Each revision becomes one transaction and has to get its own number again. So the result is what a snapshot at that
second would have been, which etcd's hash confirms, and can go wherever a snapshot goes.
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

from kube_ha.node.agent.backup.snapshot_file import patience, seal
from kube_ha.node.agent.backup.throwaway import ThrowawayError, last_words, restore
from kube_ha.node.agent.etcd.grpc import Connection, GrpcError, RefusedCallError
from kube_ha.node.etcd.changes import EMPTY, Change
from kube_ha.node.etcd.protobuf import field, fields

SOCKET: Final = "client:1"
"""A file in the folder in which etcd runs: nobody else gets at it, so that it needs no certificates."""

QUOTA_BYTES: Final = 16 * 1024**3
TOGETHER: Final = 1_000_000
"""Keys of one revision: the end of a lease deletes all that it held at once, and has no limit."""
REQUEST_BYTES: Final = 64 * 1024**2

LEASE_SECONDS: Final = 3600
"""A watch does not say for how long a lease was granted. Kubernetes gives its events an hour, and renews the rest."""
RENEWAL_SECONDS: Final = 3.0
"""A lease that ended in here would add a revision. etcd's shortest lease under Kubernetes is granted for 10 s."""

STOP_SECONDS: Final = 60.0
START_SECONDS: Final = 60.0


class ReplayError(Exception):
    """The changes do not lead on from the snapshot; says at which revision."""


@dataclass(frozen=True)
class Tools:
    """etcd's binaries, and what they are started with, such as a low priority."""

    etcd: Path
    etcdutl: Path
    prefix: Sequence[str] = ()


def replay(
    tools: Tools, snapshot: Path, revision: int, changes: Iterable[Change], result: Path, *, compact: int = 0
) -> int:
    """Write the snapshot that there would have been after the last of `changes`; its revision.

    Args:
        tools: binaries.
        snapshot: the file to begin with.
        revision: the snapshot's own.
        changes: in order, from the revision after that on.
        result: the file to write.
        compact: revision up to which history is forgotten at the end; 0: none.

    Raises:
        ReplayError: a revision is missing.
        ThrowawayError: etcd could not be started, or refused a change.
    """
    # A socket's path has to be short.
    with tempfile.TemporaryDirectory(prefix="kube-ha-") as place, _data(result) as data:
        restore(tools.etcdutl, snapshot, data, tools.prefix)
        with running(tools, data, Path(place), snapshot.stat().st_size) as connection:
            store = Replaying(connection)
            if store.revision != max(revision, EMPTY):
                raise ReplayError(f"{snapshot.name} is at revision {store.revision}, and not at {revision}")
            for number, together in groupby(changes, key=lambda one: one.revision):
                store.write(number, list(together))
            if compact:
                # Refused where the snapshot has forgotten as much already.
                with suppress(RefusedCallError):
                    connection.call("etcdserverpb.KV/Compact", field(1, compact) + field(2, 1))
            store.check()
        shutil.move(data / "member" / "snap" / "db", result)
    seal(result)
    return store.revision


class Replaying:
    """An etcd that gets another one's writes."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.revision, self._leases = self._state()
        self._renewed = time.monotonic()

    def write(self, revision: int, changes: Sequence[Change]) -> None:
        """One revision."""
        if revision != self.revision + 1:
            raise ReplayError(f"revision {self.revision + 1} is missing: after {self.revision} comes {revision}")
        if time.monotonic() - self._renewed >= RENEWAL_SECONDS:
            self._renew()
        for lease in {one.lease for one in changes} - self._leases - {0}:
            self._connection.call("etcdserverpb.Lease/LeaseGrant", field(1, LEASE_SECONDS) + field(2, lease))
            self._leases.add(lease)
        answer = self._connection.call("etcdserverpb.KV/Txn", b"".join(field(2, _operation(one)) for one in changes))
        if (got := _revision(answer)) != revision:
            raise ReplayError(f"what was revision {revision} became {got}")
        self.revision = revision

    def check(self) -> None:
        """Whether nothing else has written."""
        if (now := self._state()[0]) != self.revision:
            raise ReplayError(f"revision {self.revision} was followed by {now}, though nothing was written")

    def _renew(self) -> None:
        for lease in self._leases:
            self._connection.call("etcdserverpb.Lease/LeaseKeepAlive", field(1, lease))
        self._renewed = time.monotonic()

    def _state(self) -> tuple[int, set[int]]:
        answer = self._connection.call("etcdserverpb.Lease/LeaseLeases", b"")
        leases = [
            dict(fields(value)).get(1) for number, value in fields(answer) if number == 2 and isinstance(value, bytes)
        ]
        return _revision(answer), {lease for lease in leases if isinstance(lease, int)}


def _operation(one: Change) -> bytes:
    """`etcdserverpb.RequestOp`."""
    if one.deleted:
        return field(3, field(1, one.key))
    return field(2, field(1, one.key) + field(2, one.value) + field(3, one.lease))


def _revision(answer: bytes) -> int:
    """The revision in an answer's header."""
    header = dict(fields(answer)).get(1)
    found = dict(fields(header)).get(3) if isinstance(header, bytes) else None
    return found if isinstance(found, int) else 0


@contextmanager
def _data(result: Path) -> Iterator[Path]:
    """etcd's data folder, beside the file that comes of it: large, and on the same disk."""
    with tempfile.TemporaryDirectory(dir=result.parent) as folder:
        yield Path(folder) / "data"


@contextmanager
def running(tools: Tools, data: Path, place: Path, size: int) -> Iterator[Connection]:
    """A connection to an etcd on `data`, which has ended and written all of it when the context ends well."""
    command = [
        *tools.prefix,
        str(tools.etcd),
        f"--data-dir={data}",
        "--unsafe-no-fsync",
        f"--listen-client-urls=unix://{SOCKET}",
        f"--advertise-client-urls=unix://{SOCKET}",
        "--listen-peer-urls=unix://peer:1",
        f"--quota-backend-bytes={QUOTA_BYTES}",
        f"--max-txn-ops={TOGETHER}",
        f"--max-request-bytes={REQUEST_BYTES}",
        "--log-level=error",
    ]
    log = place / "etcd.log"
    with log.open("wb") as output:
        etcd = subprocess.Popen(command, stdout=output, stderr=output, cwd=place, env={**os.environ, "GOMAXPROCS": "2"})
    try:
        with _connected(etcd, place, log, patience(size, START_SECONDS)) as connection:
            yield connection
        etcd.send_signal(signal.SIGTERM)
        etcd.wait(patience(size, STOP_SECONDS))
    except (GrpcError, ConnectionError) as error:
        raise ThrowawayError(f"etcd: {error}: {last_words(log)}") from None
    except subprocess.TimeoutExpired:
        raise ThrowawayError("etcd does not end") from None
    finally:
        etcd.kill()
        etcd.wait()


def _connected(etcd: "subprocess.Popen[bytes]", place: Path, log: Path, seconds: float) -> Connection:
    deadline = time.monotonic() + seconds
    while True:
        plain = socket.socket(socket.AF_UNIX)
        try:
            plain.connect(str(place / SOCKET))
        except OSError as error:
            plain.close()
            if etcd.poll() is not None or time.monotonic() > deadline:
                raise ThrowawayError(f"etcd does not start: {last_words(log) or error}") from None
            time.sleep(0.05)
        else:
            return Connection(plain)


def hash_of(tools: Tools, snapshot: Path, revision: int) -> tuple[int, int]:
    """etcd's hash of all that a snapshot holds up to a revision, and the revision up to which it has forgotten history,
    by which the hash differs.
    """
    command = [*tools.prefix, str(tools.etcdutl), "hashkv", str(snapshot), f"--rev={revision}", "--write-out=json"]
    answer = subprocess.run(
        command, capture_output=True, text=True, check=False, timeout=patience(snapshot.stat().st_size)
    )
    if answer.returncode != 0:
        raise ThrowawayError(f"etcdutl hashkv: {answer.stderr.strip()[-300:]}")
    said = json.loads(answer.stdout)
    return int(said["hash"]), int(said["compactRevision"])
