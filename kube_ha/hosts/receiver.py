"""The program that receives files on a host, and the format in which they travel.

The workstation sends this file as text, and the uploaded Python runs it. It may import only the standard library.

A file travels as compressed blocks. Each block starts with its length, and an empty block ends the file. Blocks use
Zstandard, which the host's userland always includes. A workstation without that library uses zlib, which is slower.
"""

import ctypes
import hashlib
import os
import sys
import zlib
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import IO, Final

BLOCK_BYTES: Final = 16 * 2**20
"""Largest size of a block before compression."""
LENGTH_BYTES: Final = 4
END: Final = bytes(LENGTH_BYTES)
DAMAGED: Final = "damaged"
"""Word that a host prints before the SHA-256 of a file that arrived with other content."""

ZSTD_LIBRARIES: Final = ("libzstd.so.1", "/opt/homebrew/lib/libzstd.1.dylib", "/usr/local/lib/libzstd.1.dylib")
ZSTD_MAGIC: Final = b"\x28\xb5\x2f\xfd"
ZSTD_LEVEL: Final = 3
ZLIB_LEVEL: Final = 4


class DamagedError(Exception):
    """A file is incomplete, or does not match its SHA-256."""


@cache
def zstd() -> ctypes.CDLL | None:
    """Return the Zstandard library, or None if it is not installed. Python has its own module only since 3.14."""
    for name in ZSTD_LIBRARIES:
        with suppress(OSError):
            library = ctypes.CDLL(name)
            buffers = (ctypes.c_char_p, ctypes.c_size_t) * 2
            library.ZSTD_compress.argtypes, library.ZSTD_decompress.argtypes = (*buffers, ctypes.c_int), buffers
            # Errors are negative.
            library.ZSTD_compress.restype = library.ZSTD_decompress.restype = ctypes.c_ssize_t
            return library
    return None


def encode_block(content: bytes) -> bytes:
    output, size = ctypes.create_string_buffer(len(content) + len(content) // 128 + 1024), -1
    if library := zstd():
        size = library.ZSTD_compress(output, len(output), content, len(content), ZSTD_LEVEL)
    block = zlib.compress(content, ZLIB_LEVEL) if size < 0 else ctypes.string_at(output, size)
    return len(block).to_bytes(LENGTH_BYTES) + block


def decode_file(stream: IO[bytes]) -> Iterator[bytes | memoryview]:
    """Yield the content of the next file in pieces. A piece is valid only until the next piece is read."""
    output = ctypes.create_string_buffer(BLOCK_BYTES)
    while (header := stream.read(LENGTH_BYTES)) != END:
        length = int.from_bytes(header)
        if not 0 < length <= 2 * BLOCK_BYTES or len(block := stream.read(length)) != length:
            raise DamagedError
        if block.startswith(ZSTD_MAGIC) and (library := zstd()):
            if (size := library.ZSTD_decompress(output, len(output), block, length)) < 0:
                raise DamagedError
            yield memoryview(output)[:size]
        else:
            try:
                yield zlib.decompress(block)
            except zlib.error:
                raise DamagedError from None


def receive(stream: IO[bytes], part: Path, checksum: str) -> None:
    digest = hashlib.sha256()
    with part.open("wb") as file:
        for piece in decode_file(stream):
            digest.update(piece)
            file.write(piece)
    if digest.hexdigest() != checksum:
        raise DamagedError


def commit(part: Path) -> None:
    with part.open("rb") as file:
        os.fsync(file.fileno())
    part.replace(part.with_suffix(""))


def main(stream: IO[bytes], folder: Path, checksums: Sequence[str]) -> None:
    """Store each file under its SHA-256. Stop at a damaged file, and keep the earlier files."""
    parts = [folder / f"{checksum}.part" for checksum in checksums]
    try:
        # The disk flushes a file while the next file arrives.
        with ThreadPoolExecutor(1) as disk:
            commits = []
            for part in parts:
                try:
                    receive(stream, part, part.stem)
                except DamagedError:
                    print(f"\n{DAMAGED} {part.stem}")
                    break
                commits.append(disk.submit(commit, part))
            for finished in commits:
                finished.result()
    except OSError as error:
        sys.exit(f"cannot store the upload in {folder}: {error.strerror}. Check that disk, then run `pulumi up` again")
    finally:
        for part in parts:
            part.unlink(missing_ok=True)


if __name__ == "__main__":
    os.umask(0o022)
    main(sys.stdin.buffer, Path(sys.argv[1]), sys.argv[2:])
