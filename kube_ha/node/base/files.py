"""Atomic file writes: a crash leaves either the old content or the new content."""

import hashlib
import os
from pathlib import Path


def write(path: Path, content: bytes, *, mode: int = 0o600) -> bool:
    """Write `content` atomically and durably, and return whether the file changed.

    Missing parent directories are created. `mode` is applied only when the content changes.
    """
    if path.is_file() and path.read_bytes() == content:
        return False
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    temporary.unlink(missing_ok=True)
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)
    sync_folder(path.parent)
    return True


def link(path: Path, target: Path) -> None:
    """Point the symbolic link `path` at `target`, atomically and durably."""
    temporary = path.with_name(f".{path.name}.new")
    temporary.unlink(missing_ok=True)
    temporary.symlink_to(target)
    temporary.replace(path)
    sync_folder(path.parent)


def sync_folder(folder: Path) -> None:
    """Flush a directory, so that renames and deletions in it survive a power failure."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def sha256_of(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def read_tail(path: Path, size: int = 65_536) -> str:
    """Return the last `size` bytes of a file as text, or "" if the file cannot be read."""
    try:
        with path.open("rb") as file:
            if (start := os.fstat(file.fileno()).st_size - size) > 0:
                file.seek(start)
            return file.read(size).decode(errors="replace")
    except OSError:
        return ""
