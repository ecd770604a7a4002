"""Collect Debian programs and their shared libraries as container image content."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from kube_ha.toolchain.image.command import ImageError, chroot_command, run
from kube_ha.toolchain.image.oci import File, Link

MERGED_USR_DIRECTORIES: Final = ("bin", "lib", "lib64", "sbin")
"""Directories that link into /usr on Debian. The dynamic loader and the library search path rely on these links."""


def content(root: Path, programs: Sequence[str]) -> list[File | Link]:
    """Return the programs at these paths in `root`, with their libraries. Raise ImageError if a library is missing."""
    libraries = shared_libraries(run(*chroot_command(root, "ldd", *(f"/{path}" for path in programs))))
    return [
        *(File(path=path, source=resolve_in_root(root, path), executable=True) for path in programs),
        *(File(path=path.removeprefix("/"), source=resolve_in_root(root, path), executable=True) for path in libraries),
        *(Link(path=name, target=f"usr/{name}") for name in MERGED_USR_DIRECTORIES),
    ]


def shared_libraries(ldd_output: str) -> Sequence[str]:
    """Return the library and loader paths in ldd's output, with /lib mapped to /usr/lib.

    Raises:
        ImageError: A library was not found.
    """
    if "not found" in ldd_output:
        raise ImageError(f"a shared library is missing from the machine's root file system:\n{ldd_output}")
    paths = re.findall(r"(/\S+\.so\S*) \(0x", ldd_output)
    return sorted({re.sub(r"^/lib(64)?/", r"/usr/lib\1/", path) for path in paths})


def resolve_in_root(root: Path, path: str) -> Path:
    """Resolve `path` to a regular file, following symbolic links as if `root` were the root directory."""
    current = root / path.removeprefix("/")
    while current.is_symlink():
        target = current.readlink()
        current = root / str(target).removeprefix("/") if target.is_absolute() else current.parent / target
    return current
