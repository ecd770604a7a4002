"""Buckets with conditional writes and retention, like the object stores of public clouds.

Each object is stored as two files. The data file has a random name, and the metadata file points to it. The metadata
file is replaced atomically, so a reader sees either the old or the new object. At worst, a crash leaves an unused data
file.
"""

import builtins
import hashlib
import os
import secrets
import shutil
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import IO
from urllib.parse import quote

from pydantic import BaseModel, ConfigDict

CHUNK = 1024**2
MAX_FILE_NAME = 240
"""Maximum length in bytes of a URL-encoded object key.

The encoded key becomes part of a file name, and most file systems limit file names to 255 bytes.
"""


class PreconditionError(Exception):
    """The precondition of a write failed."""


class RetainedError(Exception):
    """An object is locked against deletion and overwriting."""


class Entry(BaseModel):
    model_config = ConfigDict(frozen=True)

    key: str
    etag: str
    """SHA-256 of the content, in hexadecimal."""
    size: int
    modified: float
    """Time when the object was last written, as a Unix timestamp."""
    retain_until: float = 0
    """Unix time until which the object cannot be deleted or overwritten."""
    content: str
    """Name of the file that holds the object's data, in the bucket's `contents` directory."""


@dataclass(frozen=True)
class Condition:
    absent: bool = False
    etag: str | None = None

    def check(self, entry: Entry | None) -> None:
        if self.absent and entry is not None:
            raise PreconditionError(f"{entry.key} already exists with etag {entry.etag}")
        if self.etag is not None and (entry is None or entry.etag != self.etag):
            actual = f"has etag {entry.etag}" if entry else "does not exist"
            raise PreconditionError(
                f"the conditional write was rejected: it expected etag {self.etag}, but the object {actual}"
            )


class Bucket:
    """A bucket stored in a directory. Thread-safe."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._lock = threading.Lock()
        for name in ("contents", "entries"):
            (folder / name).mkdir(parents=True, exist_ok=True)
        loaded = [Entry.model_validate_json(file.read_text()) for file in (folder / "entries").iterdir()]
        self._entries = {entry.key: entry for entry in loaded}
        self._remove_unreferenced()

    def list(self, prefix: str = "") -> builtins.list[Entry]:
        with self._lock:
            return sorted((e for key, e in self._entries.items() if key.startswith(prefix)), key=lambda e: e.key)

    def open(self, key: str) -> tuple[Entry, IO[bytes]]:
        """Return an object's metadata and an open file with its data. The caller must close the file.

        Raises:
            KeyError: The object does not exist.
        """
        with self._lock:
            entry = self._entries[key]
            return entry, (self._folder / "contents" / entry.content).open("rb")

    def put(
        self, key: str, content: Iterator[bytes], condition: Condition = Condition(), retain_until: float = 0
    ) -> Entry:
        """Write an object.

        Raises:
            PreconditionError: The condition is not met.
            RetainedError: The existing object is locked.
            ValueError: The key is too long.
        """
        if len(quote(key, safe="")) > MAX_FILE_NAME:
            raise ValueError(f"key {key!r} is longer than {MAX_FILE_NAME} bytes when URL-encoded")
        name = secrets.token_hex(12)
        file = self._folder / "contents" / name
        digest, size = hashlib.sha256(), 0
        try:
            with file.open("wb") as target:
                for chunk in content:
                    digest.update(chunk)
                    size += target.write(chunk)
            entry = Entry(
                key=key,
                etag=digest.hexdigest(),
                size=size,
                modified=time.time(),
                retain_until=retain_until,
                content=name,
            )
            self._replace(entry, condition)
        except BaseException:
            file.unlink(missing_ok=True)
            raise
        return entry

    def put_file(self, key: str, source: Path) -> Entry:
        """Store a host file as an object, using a hard link if possible."""
        name = secrets.token_hex(12)
        target = self._folder / "contents" / name
        try:
            target.hardlink_to(source.resolve())
        except OSError:
            shutil.copyfile(source, target)
        entry = Entry(
            key=key,
            etag=sha256(target),
            size=target.stat().st_size,
            modified=time.time(),
            content=name,
        )
        self._replace(entry, Condition())
        return entry

    def delete(self, key: str, *, force: bool = False) -> None:
        """Delete an object from the bucket. A missing object is not an error.

        If `force` is true, delete the object even if it is locked.

        Raises:
            RetainedError: The object is locked.
        """
        with self._lock:
            entry = self._entries.get(key)
            if entry is None:
                return
            if not force:
                _check_retention(entry)
            # A file that was deleted by hand must not block the deletion of the object.
            self._entry_file(key).unlink(missing_ok=True)
            del self._entries[key]
            (self._folder / "contents" / entry.content).unlink(missing_ok=True)

    def _replace(self, entry: Entry, condition: Condition) -> None:
        with self._lock:
            old = self._entries.get(entry.key)
            condition.check(old)
            if old is not None:
                _check_retention(old)
            write_atomically(self._entry_file(entry.key), entry.model_dump_json(), scratch=self._folder / "contents")
            self._entries[entry.key] = entry
            if old is not None:
                (self._folder / "contents" / old.content).unlink()

    def _entry_file(self, key: str) -> Path:
        # The prefix is needed because `.` and `..` are valid keys but not valid file names.
        return self._folder / "entries" / f"={quote(key, safe='')}"

    def _remove_unreferenced(self) -> None:
        referenced = {entry.content for entry in self._entries.values()}
        for file in (self._folder / "contents").iterdir():
            if file.name not in referenced:
                file.unlink()


def _check_retention(entry: Entry) -> None:
    if entry.retain_until > time.time():
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(entry.retain_until))
        raise RetainedError(
            f"object {entry.key} is locked until {until}, and cannot be deleted or overwritten before then"
        )


def sha256(file: Path) -> str:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").hexdigest()


def write_atomically(file: Path, text: str, scratch: Path) -> None:
    """Replace a file atomically and make it readable only by its owner.

    After a crash, the file has either the old or the new content. `scratch` is the directory for a temporary file,
    which a crash may leave behind.
    """
    temporary = scratch / f"new-{secrets.token_hex(8)}"
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with os.fdopen(descriptor, "w") as target:
        target.write(text)
        target.flush()
        os.fsync(target.fileno())
    temporary.replace(file)
