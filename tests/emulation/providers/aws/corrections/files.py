"""Patches that serve S3 objects from local files, to avoid copying a gigabyte of binaries into the emulator."""

import hashlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from moto.s3.exceptions import S3ClientError
from moto.s3.models import FakeKey
from moto.s3.responses import S3Response

from tests.emulation.providers.aws.corrections.patching import replace_method

HEADER: Final = "x-amz-meta-file"
"""Header with the local file's path. The account owner sends it in a PUT request with an empty body."""

BLOCK_BYTES: Final = 1024 * 1024

original_put_object = S3Response.put_object
original_getstate, original_setstate = FakeKey.__getstate__, FakeKey.__setstate__
value_in_memory = vars(FakeKey)["value"].fget


class File:
    """Object content that is read from disk, one slice at a time."""

    def __init__(self, path: Path) -> None:
        self.path, self.size = path, path.stat().st_size

    def __len__(self) -> int:
        return self.size

    def __getitem__(self, part: slice) -> bytes:
        begin, end, _ = part.indices(self.size)
        with self.path.open("rb") as file:
            file.seek(begin)
            return file.read(end - begin)

    def __iter__(self) -> Iterator[bytes]:
        return (self[begin : begin + BLOCK_BYTES] for begin in range(0, self.size, BLOCK_BYTES))


@replace_method(S3Response)
def put_object(self: Any) -> Any:
    status, headers, body = original_put_object(self)
    path = self.headers.get(HEADER)
    if path and "X-Amz-Security-Token" not in self.headers:
        try:
            file = File(Path(path))
        except OSError as error:
            raise S3ClientError("InvalidRequest", f"{HEADER}: {error}") from None
        key = self.backend.get_object(self.bucket_name, self.parse_key_name())
        key.file, key.contentsize = file, file.size
        # Use the ETag format of a multipart upload, which is also not a digest of the content.
        key._etag = f"{hashlib.md5(f'{path} {file.path.stat().st_mtime}'.encode()).hexdigest()}-1"  # noqa: S324
        key.checksum_algorithm = None
        headers["ETag"] = key.etag
    return status, headers, body


@replace_method(FakeKey, is_property=True)
def value(self: Any) -> Any:
    return getattr(self, "file", None) or value_in_memory(self)


@replace_method(FakeKey)
def __getstate__(self: Any) -> dict[str, Any]:  # noqa: N807 - moto's method name
    """Omit the content of a file-backed object, because moto copies every object to list versions."""
    state = original_getstate(self)
    return {**state, "value": b""} if "file" in state else state


@replace_method(FakeKey)
def __setstate__(self: Any, state: dict[str, Any]) -> None:  # noqa: N807 - moto's method name
    original_setstate(self, state)
    self.contentsize = state["contentsize"]
