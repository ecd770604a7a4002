"""A snapshot as a file on a machine: what is in it, and whether it is intact.

`etcdutl snapshot status` opens a file whose pages were changed or whose end is missing without a complaint; what tells
is the sha256 of everything before it that etcd put at the end of the stream.
"""

import hashlib
import json
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node.agent.base.files import sha256_of

CHUNK: Final = 1024 * 1024
DIGEST_BYTES: Final = 32
BLOCK_BYTES: Final = 512
"""A database is whole blocks of this, and etcd tells by it whether a checksum follows (etcdutl, `hasChecksum`)."""

PATIENCE_SECONDS: Final = 600.0
SLOWEST_BYTES: Final = 2 * 1024**2
"""A second that a busy disk spares for what runs at the lowest priority."""

LOW_PRIORITY: Final = ("nice", "-n", "19", "ionice", "-c", "3")
"""Nothing that proves or keeps data may slow down what serves it."""


class DamagedError(Exception):
    """The file is no whole snapshot; says why."""


class TookTooLongError(Exception):
    """Something did not end in its time: this says how busy the machine is, and nothing of the data."""


def patience(size: float, least: float = PATIENCE_SECONDS) -> float:
    """How many seconds work may take that reads or writes `size` bytes."""
    return least + size / SLOWEST_BYTES


@dataclass(frozen=True)
class Contents:
    """The contents of an intact snapshot."""

    sha256: str
    bytes: int
    revision: int
    keys: int
    etcd: str
    """Version of the storage."""


def inspect(etcdutl: Path, path: Path, *, bare: bool = False) -> Contents:
    """Read and verify a snapshot; `bare`: or a member's own database, which has no checksum at its end.

    Raises:
        DamagedError: it is not intact.
        TookTooLongError: nobody knows.
    """
    sha256 = sha256_of(path) if bare and is_bare(path) else verified(path)
    seconds = patience(path.stat().st_size)
    try:
        answer = subprocess.run(
            [*LOW_PRIORITY, str(etcdutl), "snapshot", "status", str(path), "--write-out=json"],
            capture_output=True, text=True, check=False, timeout=seconds,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        raise TookTooLongError(f"{path.name}: etcdutl snapshot status took longer than {seconds:.0f} s") from None
    if answer.returncode != 0:
        raise DamagedError(f"{path.name}: etcdutl snapshot status: {answer.stderr.strip()[-300:]}")
    status = json.loads(answer.stdout)
    return Contents(sha256, path.stat().st_size, status["revision"], status["totalKey"], status.get("version", ""))


def is_bare(path: Path) -> bool:
    """Whether it is a database without etcd's checksum: copied from a member's disk."""
    return path.stat().st_size > 0 and path.stat().st_size % BLOCK_BYTES == 0


def seal(path: Path) -> None:
    """Make a copied database a snapshot, as etcd makes one: its sha256 follows."""
    digest = bytes.fromhex(sha256_of(path))
    with path.open("ab") as file:
        file.write(digest)


def verified(path: Path) -> str:
    """The file's sha256, when what etcd wrote at its end fits the rest.

    Raises:
        DamagedError: it does not: bytes are missing or were changed.
    """
    size = path.stat().st_size
    if size <= DIGEST_BYTES:
        raise DamagedError(f"{path.name}: {size} bytes are no snapshot")
    digest, left = hashlib.sha256(), size - DIGEST_BYTES
    with path.open("rb") as file:
        while left:
            chunk = file.read(min(CHUNK, left))
            digest.update(chunk)
            left -= len(chunk)
        trailer = file.read()
    if digest.digest() != trailer:
        raise DamagedError(
            f"{path.name}: bytes are missing or were changed: etcd's own checksum at its end does not fit"
        )
    digest.update(trailer)
    return digest.hexdigest()
