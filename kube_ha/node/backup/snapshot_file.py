"""Inspects and verifies snapshot files.

`etcdutl snapshot status` accepts files that are modified or truncated. This module therefore checks the SHA-256
checksum that etcd appends to each snapshot.
"""

import hashlib
import json
import re
import signal
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import sha256_of

CHUNK: Final = 1024 * 1024
DIGEST_BYTES: Final = 32
BLOCK_BYTES: Final = 512
"""Block size of an etcd database file, used to detect whether a file ends with a checksum.

The size of a plain database file is a multiple of this value. A snapshot has 32 more bytes for its checksum. etcdutl
uses the same test (`hasChecksum`).
"""

BASE_TIMEOUT_SECONDS: Final = 600.0
MIN_BYTES_PER_SECOND: Final = 2 * 1024**2
"""Lowest disk throughput that a low-priority process is assumed to get on a busy machine. Used to compute timeouts."""

LOW_PRIORITY: Final = ("nice", "-n", "19", "ionice", "-c", "3")
"""Command prefix that keeps backup work from slowing down the live cluster."""

NOT_EXECUTED: Final = (126, 127)
"""Exit statuses of nice, ionice and choom if they cannot start the program."""
MACHINE_FAULT: Final = re.compile(
    "no space left on device|disk quota exceeded|cannot allocate memory|out of memory|too many open files"
    "|address already in use|read-only file system|resource temporarily unavailable|context deadline exceeded"
)


class DamagedError(Exception):
    """The file is not a complete, valid snapshot."""


class TookTooLongError(Exception):
    """An operation timed out. The machine may be busy, and the data may still be valid."""


class CouldNotRunError(TookTooLongError):
    """A program was killed, or lacked something on this machine. The data may still be valid."""


def raise_if_machine_fault(program: str, status: int | None, output: str) -> None:
    """Raise `CouldNotRunError` if the end of a program says nothing about the data that it read."""
    if status in (-signal.SIGKILL, -signal.SIGTERM):
        raise CouldNotRunError(f"{program} was killed, probably for lack of memory")
    if status and (status in NOT_EXECUTED or MACHINE_FAULT.search(output)):
        raise CouldNotRunError(f"{program} cannot run on this machine now: {output.strip()[-300:]}")


def timeout_for_size(size: float, minimum: float = BASE_TIMEOUT_SECONDS) -> float:
    return minimum + size / MIN_BYTES_PER_SECOND


@dataclass(frozen=True)
class Contents:
    sha256: str
    bytes: int
    revision: int
    keys: int
    etcd: str
    """etcd version whose storage format the snapshot uses."""


def inspect(etcdutl: Path, path: Path, *, bare: bool = False) -> Contents:
    """Verify an etcd snapshot file, and return its checksum, size, revision, key count and etcd version.

    With `bare=True`, also accept a copy of a member's database file, which has no checksum.

    Raises:
        DamagedError: The file is corrupt.
        TookTooLongError: The check timed out.
    """
    sha256 = sha256_of(path) if bare and is_bare(path) else verify_checksum(path)
    seconds = timeout_for_size(path.stat().st_size)
    try:
        result = subprocess.run(
            [*LOW_PRIORITY, str(etcdutl), "snapshot", "status", str(path), "--write-out=json"],
            capture_output=True, text=True, check=False, timeout=seconds,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        raise TookTooLongError(
            f"cannot verify {path.name}, because `etcdutl snapshot status` took longer than {seconds:.0f} s. The"
            " machine may be busy, so try again later"
        ) from None
    raise_if_machine_fault("etcdutl", result.returncode, result.stderr)
    if result.returncode != 0:
        raise DamagedError(
            f"{path.name} is not a valid snapshot. `etcdutl snapshot status` failed: {result.stderr.strip()[-300:]}"
        )
    status = json.loads(result.stdout)
    return Contents(sha256, path.stat().st_size, status["revision"], status["totalKey"], status.get("version", ""))


def is_bare(path: Path) -> bool:
    """Return whether the file is a database without etcd's checksum, as copied from a member's disk."""
    return path.stat().st_size > 0 and path.stat().st_size % BLOCK_BYTES == 0


def append_checksum(path: Path) -> None:
    """Turn a copied database into a snapshot by appending its SHA-256 checksum, as etcd does."""
    digest = bytes.fromhex(sha256_of(path))
    with path.open("ab") as file:
        file.write(digest)


def verify_checksum(path: Path) -> str:
    size = path.stat().st_size
    if size <= DIGEST_BYTES:
        raise DamagedError(f"{path.name} is too small to be a snapshot ({size} bytes)")
    digest, remaining = hashlib.sha256(), size - DIGEST_BYTES
    with path.open("rb") as file:
        while remaining:
            chunk = file.read(min(CHUNK, remaining))
            digest.update(chunk)
            remaining -= len(chunk)
        trailer = file.read()
    if digest.digest() != trailer:
        raise DamagedError(f"{path.name} is truncated or modified: its etcd checksum does not match")
    digest.update(trailer)
    return digest.hexdigest()
