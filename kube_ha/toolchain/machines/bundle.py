"""Build the agent's or the workers' source into one archive, which machines download and verify by SHA-256.

A change to an archive restarts its program on every machine, so it holds only the modules that the program imports,
without comments, docstrings and formatting (see `bare_source.py`). `node/program/` has the machines' side.
"""

import contextlib
import hashlib
import io
import secrets
import tarfile
import time
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node import platforms, program
from kube_ha.node.base import scripts
from kube_ha.node.boot.bare_source import bare
from kube_ha.places import PACKAGE
from kube_ha.toolchain.machines import imports

_PACKAGE = PACKAGE / "node"
_PROJECT = PACKAGE.parent
EXCLUDED: Final = ()
SCRIPTS: Final = tuple(scripts.COMMENTS)
"""Suffixes of the files that belong to the module of the same name."""

BUILT: Final = "built-"
"""Name prefix of the cache files for builds of the agent's archive. The rest of the name is a hash of the source code.
The file's content is the hash of the built archive.
"""
KEPT_SECONDS: Final = 30 * 86400


@dataclass(frozen=True)
class Bundle:
    """Tar archive of a program's source. It is not compressed, because different zlib versions could give the same
    source a different hash.
    """

    file: Path
    sha256: str

    @property
    def key(self) -> str:
        return program.key_of(self.sha256)


def build(
    folder: Path,
    package: Path = _PACKAGE,
    project: Path = _PROJECT,
    excluded: Collection[str] = EXCLUDED,
    *,
    cloud: str = "*",
    libraries: str = "",
    is_worker: bool = False,
) -> Bundle:
    """Build the tar archive of a program's source in `folder`. The same source always produces the same bytes.

    Building takes about a second, so an existing archive is reused if its hash is correct.

    Args:
        excluded: Files and folders in `package` to leave out, although they are imported.
        cloud: The cloud of the machines. Default: all clouds.
        libraries: Key of the archive with the program's libraries, if machines download them.
        is_worker: Whether to build the workers' program instead of the agent.
    """
    source = hashlib.sha256(repr((excluded, cloud, libraries, is_worker)).encode())
    for tool in (__file__, imports.__file__):
        source.update(Path(tool).read_bytes())
    for path in sorted(path for path in package.rglob("*") if path.suffix in (".py", *SCRIPTS)):
        content = path.read_bytes()
        source.update(f"{path.relative_to(project).as_posix()} {len(content)}\n".encode() + content)
    cache_file = folder / f"{BUILT}{source.hexdigest()}"
    with contextlib.suppress(OSError, ValueError):  # ValueError: the cached value is not a valid file name.
        sha256 = cache_file.read_text()
        file = folder / f"{sha256}.tar"
        if hashlib.sha256(file.read_bytes()).hexdigest() == sha256:
            return Bundle(file, sha256)

    others = (name for key, found in platforms.PLATFORMS.items() if cloud in (key, "*") for name in found.programs)
    programs = ["workers"] if is_worker else ["agent", *others]
    entry_points = [*(package / name / "__main__.py" for name in programs), *package.glob(f"platforms/{cloud}.py")]
    # Shared modules import what only the agent needs inside their functions.
    files = imports.imported_files(entry_points, project, top_level_only=is_worker)
    files |= {script for file in files for suffix in SCRIPTS if (script := file.with_suffix(suffix)).is_file()}
    left_out = [package / name for name in excluded]
    archive = _archive((file for file in files if not any(map(file.is_relative_to, left_out))), project, libraries)
    sha256 = hashlib.sha256(archive).hexdigest()
    bundle = Bundle(folder / f"{sha256}.tar", sha256)
    folder.mkdir(parents=True, exist_ok=True)
    for old in folder.glob(f"{BUILT}*"):
        with contextlib.suppress(FileNotFoundError):  # Another process may delete the same files.
            if old.stat().st_mtime < time.time() - KEPT_SECONDS:
                old.unlink()
    for target, content in ((bundle.file, archive), (cache_file, sha256.encode())):
        temporary = folder / f"{BUILT}{secrets.token_hex(8)}"
        temporary.write_bytes(content)
        temporary.replace(target)
    return bundle


def build_worker(folder: Path, cloud: str) -> Bundle:
    return build(folder, cloud=cloud, is_worker=True)


def _archive(files: Iterable[Path], project: Path, libraries: str) -> bytes:
    texts = {path.relative_to(project).as_posix(): _stripped(path) for path in sorted(files)}
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, text in {**texts, **({"libraries": libraries} if libraries else {})}.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(text.encode()), 0o644
            tar.addfile(entry, io.BytesIO(text.encode()))
    return archive.getvalue()


def _stripped(path: Path) -> str:
    text = path.read_text(encoding="utf-8")
    return bare(text) if path.suffix == ".py" else scripts.without_comments(text, path.suffix)
