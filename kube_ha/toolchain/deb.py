"""Reads Debian packages without dpkg: an `ar` archive of two tars, what the package says of itself and its files."""

import io
import lzma
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from kube_ha.toolchain.way_error import WayError

MAGIC: Final = b"!<arch>\n"
HEADER: Final = 60
"""Bytes before each member: its name in the first 16, its size in ten from the 48th."""


@contextmanager
def part(package: Path, name: str) -> Iterator[tarfile.TarFile]:
    """The `control` or the `data` of a package.

    Raises:
        WayError: it has none that this Python can read.
    """
    with package.open("rb") as opened:
        found = opened.read(len(MAGIC)) == MAGIC
        while found and (header := opened.read(HEADER))[48:58].strip().isdigit():
            size = int(header[48:58])
            if header.startswith(f"{name}.tar".encode()):
                try:
                    with tarfile.open(fileobj=io.BytesIO(opened.read(size))) as tar:
                        yield tar
                except (tarfile.ReadError, EOFError, lzma.LZMAError) as error:
                    raise WayError(f"{package.name}: this Python cannot read its {name}: {error}") from error
                return
            # Members begin at even positions.
            opened.seek(size + size % 2, io.SEEK_CUR)
    raise WayError(f"{package.name} is no Debian package: it has no {name}")


def description(package: Path) -> str:
    """A package's control fields: the lines that an index begins with."""
    with part(package, "control") as tar:
        opened = tar.extractfile("./control")
        return opened.read().decode().strip() if opened else ""


def unpack(package: Path, root: Path) -> None:
    """Put a package's files and links below `root`, as a merged /usr has them; nothing of it is run."""
    with part(package, "data") as tar:
        for member in tar:
            parts = Path(member.name).parts
            if ".." in parts or not parts:
                continue
            path = root / "usr" / Path(*parts) if parts[0] in {"bin", "lib", "lib64", "sbin"} else root / Path(*parts)
            if member.issym():
                path.parent.mkdir(parents=True, exist_ok=True)
                path.unlink(missing_ok=True)
                path.symlink_to(member.linkname)
            elif opened := tar.extractfile(member) if member.isfile() or member.islnk() else None:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(opened.read())
                path.chmod(0o755 if member.mode & 0o111 else 0o644)
