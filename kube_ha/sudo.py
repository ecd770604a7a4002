"""Fix the ownership of files after `sudo kube-ha`. Files that were written as root are given to the user who ran sudo.

This module imports only the standard library.
"""

import os
import shutil
import signal
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

CLIENTS: Final = ("kubectl", "etcdctl")
"""Client programs to copy into the project directory, so that the user can run them without sudo.

The originals are in root's tool cache, which other users cannot read.
"""


def invoking_user(project: Path) -> tuple[int, int] | None:
    """Return the UID and GID of the user who ran sudo.

    Return None if this process was not started through sudo. Also return None if that user does not own the directory
    `project`.
    """
    uid, gid = os.environ.get("SUDO_UID", ""), os.environ.get("SUDO_GID", "")
    if os.geteuid() != 0 or not (uid.isdecimal() and gid.isdecimal()) or int(uid) == 0:
        return None
    return (int(uid), int(gid)) if project.stat().st_uid == int(uid) else None


def user_tools(project: Path) -> Path:
    """Return the project folder that holds copies of kubectl and etcdctl for use without sudo."""
    return project / ".state" / "bin"


def copy_clients(installed: Path, project: Path) -> None:
    """Copy kubectl and etcdctl from the folder `installed` into the project, unless the copies are up to date."""
    for source in filter(Path.exists, (installed / name for name in CLIENTS)):
        copy = user_tools(project) / source.name
        if not copy.exists() or copy.stat().st_mtime_ns != source.stat().st_mtime_ns:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.unlink(missing_ok=True)
            shutil.copy2(source, copy)


def hand_over(paths: Iterable[Path], owner: tuple[int, int], since: float = 0) -> None:
    """Change the owner of root's files in `paths` and their subdirectories.

    Symbolic links are not followed. A file with several hard links is skipped, because it may also be a system file.

    Args:
        owner: UID and GID of the new owner.
        since: Unix time. Files that were last modified before this time are skipped.
    """
    for top in paths:
        for path in (top, *(() if top.is_symlink() else descendants(top))):
            with suppress(FileNotFoundError):
                status = path.lstat()
                if status.st_uid == 0 and status.st_mtime >= since and (status.st_nlink == 1 or path.is_dir()):
                    os.lchown(path, *owner)


def descendants(top: Path) -> Iterable[Path]:
    return (Path(folder, name) for folder, folders, files in os.walk(top) for name in (*folders, *files))


def run_to_end(command: Sequence[str], env: Mapping[str, str]) -> int:
    """Run a command, wait until it exits, and return its exit status.

    SIGINT, SIGTERM and SIGHUP stop only the command, not this process. The caller can therefore always fix the
    ownership of files afterwards.
    """
    with subprocess.Popen(command, env=env) as child:
        # A terminal sends Ctrl-C to the child too.
        signal.signal(signal.SIGINT, lambda *_: None)
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _: child.send_signal(received))
        status = child.wait()
    return status if status >= 0 else 128 - status
