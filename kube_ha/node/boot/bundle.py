"""The agent's source as one file that a machine fetches and checks by sha256.

It holds the code of `kube_ha/node/` without comments, docstrings and layout (`bare_source.py`): a machine whose
bundle has another name is replaced. On the machine it is unpacked to `/opt/kube-ha/agent` and run with
`PYTHONPATH=/opt/kube-ha/agent:/opt/kube-ha/libraries/<sha256> /usr/bin/python3 -m kube_ha.node.agent run`.
"""

import contextlib
import hashlib
import io
import secrets
import tarfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node.boot.bare_source import bare

_PACKAGE = Path(__file__).parents[1]
_PROJECT = _PACKAGE.parents[1]
LEFT_OUT: Final = (
    *("boot/bare_source.py", "boot/bundle.py"),
    *("boot/worker.py", "boot/worker_files.py", "kubernetes/draining.py", "kubernetes/worker_drain.py"),
)
"""The bundle's builders, and what workers alone boot from: a change to them must replace no control plane node."""

BUILT: Final = "built-"
"""Begins the name of a file that says which bundle was built of a source."""
KEPT_SECONDS: Final = 30 * 86400


@dataclass(frozen=True)
class Bundle:
    """A tar archive; not compressed, since not every zlib makes the same bytes."""

    file: Path
    """Named by its content."""
    sha256: str

    @property
    def key(self) -> str:
        """Its key in the stack's bucket: a new one beside the old one, which machines may still boot from."""
        return f"agent/{self.sha256}.tar"


def build(folder: Path, package: Path = _PACKAGE, project: Path = _PROJECT) -> Bundle:
    """The bundle of the source at hand, in `folder`: the same code gives the same bytes, whoever builds it and when.

    It takes a second, so one that is there already is taken, if it is intact.
    """
    source = hashlib.sha256()
    for path in sorted(package.rglob("*.py")):  # the builders too: a bundle is what they make of the others
        content = path.read_bytes()
        source.update(f"{path.relative_to(project).as_posix()} {len(content)}\n".encode() + content)
    built = folder / f"{BUILT}{source.hexdigest()}"
    with contextlib.suppress(OSError, ValueError):  # ValueError: what it says is no name of a file
        sha256 = built.read_text()
        file = folder / f"{sha256}.tar"
        if hashlib.sha256(file.read_bytes()).hexdigest() == sha256:
            return Bundle(file, sha256)

    archive = _archive(package, project)
    sha256 = hashlib.sha256(archive).hexdigest()
    bundle = Bundle(folder / f"{sha256}.tar", sha256)
    folder.mkdir(parents=True, exist_ok=True)
    for old in folder.glob(f"{BUILT}*"):
        with contextlib.suppress(FileNotFoundError):  # another process removes them too
            if old.stat().st_mtime < time.time() - KEPT_SECONDS:
                old.unlink()
    for target, content in ((bundle.file, archive), (built, sha256.encode())):
        fresh = folder / f"{BUILT}{secrets.token_hex(8)}"
        fresh.write_bytes(content)
        fresh.replace(target)
    return bundle


def _archive(package: Path, project: Path) -> bytes:
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for path in sorted(set(package.rglob("*.py")) - {package / name for name in LEFT_OUT}):
            content = bare(path.read_text(encoding="utf-8")).encode()
            entry = tarfile.TarInfo(path.relative_to(project).as_posix())
            entry.size = len(content)
            entry.mode = 0o644
            tar.addfile(entry, io.BytesIO(content))
    return archive.getvalue()
