"""Install Debian packages from an archive of an APT repository. Workers run this, so it uses no library."""

import os
import platform
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from kube_ha.node.base.programs import output_of

FOLDER: Final = "/opt/kube-ha/packages/"
ARCHIVE: Final = f"{FOLDER}debian.tar"
PACKAGE_LIST: Final = "wanted"
"""Name of the file in a package archive that lists the Debian packages to install, one per line."""
TIMEOUT_SECONDS: Final = 300


def install(archive: Path, folder: Path, error: type[Exception], names: Sequence[str] = ()) -> list[str]:
    """Unpack the repository into `folder`, install `names` or else the packages that it lists, and return their names.

    If the archive has a folder for this machine's Debian release, that folder is the repository. A failed command
    raises `error` with its last output lines.
    """
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    run(error, "tar", "--extract", "--no-same-owner", "--file", str(archive), "--directory", str(folder))
    release = folder / platform.freedesktop_os_release().get("VERSION_CODENAME", "")
    folder = release if release.is_dir() else folder
    names = list(names) or (folder / PACKAGE_LIST).read_text().split()
    sources = folder / "sources.list"
    # The repository is trusted because the archive's SHA-256 was checked against the machine configuration.
    sources.write_text(f"deb [trusted=yes] file:{folder} ./\n")
    lists = folder / "lists"
    lists.mkdir()
    source_options = [f"-oDir::Etc::SourceList={sources}", "-oDir::Etc::SourceParts=-", f"-oDir::State::Lists={lists}"]
    apt = ("apt-get", "-qq", *source_options, "-oDPkg::Lock::Timeout=60")
    run(error, *apt, "update")
    run(error, *apt, "install", "--yes", "--no-upgrade", "--no-install-recommends", *names)
    return names


def run(error: type[Exception], *command: str) -> None:
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    output_of(command, error, timeout=TIMEOUT_SECONDS, env=environment, last_lines=3)
