"""Cached build stages. Each result is stored in a directory named after a hash of the stage's inputs."""

import contextlib
import hashlib
import json
import os
import re
import shutil
from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from pathlib import Path
from typing import Any, Final

from kube_ha.toolchain import cache
from kube_ha.toolchain.progress import step

FINGERPRINT_LENGTH: Final = 16
"""Number of hex digits of the input hash in a cached build directory's name. 16 digits (64 bits) are enough to avoid
collisions, because the cache has only a few directories.
"""

LOCAL_CLOUD: Final = Path(os.environ.get("KUBE_HA_LOCAL_ROOT", "/var/lib/kube-ha/local"))
"""State directory of the local cloud, the service that runs the machines of local stacks on this host."""

PARTIAL: Final = ".partial"
TRASH: Final = ".trash"


def folder() -> Path:
    """Return the cache directory that holds the output of each stage of the machine image build."""
    return cache.root() / "image"


class NotBuiltError(Exception):
    """The output of an image build stage is not cached, and the caller asked only for a cache lookup."""


lookup_only: Final = ContextVar("looking", default=False)
"""Whether the image build only looks for cached output and builds nothing. Such a lookup needs neither root nor the
cache lock.
"""


def cached(name: str, description: str, inputs: Mapping[str, Any], build: Callable[[Path], None]) -> Path:
    """Return the directory with the output of a build stage for these inputs. If it is not cached, call `build` to fill
    it.

    The directory gets its final name only when it is complete, so the output of an interrupted build is never reused.
    `description` is shown to the user during the build.
    """
    complete = folder() / f"{name}-{fingerprint(inputs)}"
    if complete.exists():
        return complete
    if lookup_only.get():
        raise NotBuiltError(name)
    partial = complete.with_name(f"{name}{PARTIAL}")
    remove([partial])
    # Services on a machine run as other users and must be able to read the image, regardless of the caller's umask.
    umask = os.umask(0o022)
    try:
        partial.mkdir(parents=True)
        with step(description):
            build(partial)
        partial.rename(complete)
    finally:
        os.umask(umask)
        remove([partial])
    return complete


def fingerprint(inputs: Mapping[str, Any]) -> str:
    """Return a hash of the inputs that does not depend on their order."""
    return hashlib.sha256(json.dumps(inputs, sort_keys=True, default=str).encode()).hexdigest()[:FINGERPRINT_LENGTH]


def file_identity(path: Path) -> tuple[str, int, int]:
    """Return a file's path, size and modification time, which are faster to get than a content hash.

    These values are enough to detect changes, because the cache never modifies files in place.
    """
    status = path.stat()
    return (str(path), status.st_size, status.st_mtime_ns)


def outdated_results(kept: Iterable[Path], references: str) -> list[Path]:
    """Return the cached build directories that can be deleted.

    A directory is still needed if it is in `kept`, or if its path appears in `references`. `references` is text, such
    as mount tables, that names the directories in use.
    """
    kept_names = {path.name for path in kept}
    return [
        path
        for path in sorted(folder().iterdir())
        if path.name not in kept_names and not re.search(rf"{re.escape(str(path))}\b", references)
    ]


def references_in_use() -> str:
    """Return text that contains the path of every cached build directory that is still in use.

    The text combines all mount tables (running machines mount their image), the local cloud's state file (it names the
    images of stopped machines), and the artifact manifests of all Kubernetes and etcd versions.
    """
    texts = [*mount_tables(), *(file.read_text() for file in cache.root().glob("artifacts*.json"))]
    with contextlib.suppress(FileNotFoundError):
        texts.append((LOCAL_CLOUD / "state.json").read_text())
    return "\n".join(texts)


def mount_tables() -> list[str]:
    """Return the mount table of each mount namespace."""
    tables: dict[Path, str] = {}
    for process in Path("/proc").glob("[0-9]*"):
        # The process may exit while it is being read.
        with contextlib.suppress(OSError):
            namespace = (process / "ns/mnt").readlink()
            if namespace not in tables:
                tables[namespace] = (process / "mountinfo").read_text()
    return list(tables.values())


def remove(paths: Iterable[Path]) -> None:
    """Delete cached build directories. Rename each one first, so that a partly deleted directory is never reused."""
    for path in paths:
        if not path.exists():
            continue
        trash = path.with_name(f"{path.name}{TRASH}")
        shutil.rmtree(trash, ignore_errors=True)
        path.rename(trash)
        shutil.rmtree(trash)
