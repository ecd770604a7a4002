"""Locates the kube-ha package and the user's Pulumi project. In a git clone, the clone is the project."""

import re
from pathlib import Path
from typing import Final

PACKAGE: Final = Path(__file__).parent
FILE: Final = "Pulumi.yaml"
NOT_ON_PATH: Final = re.compile(r"(sudo |\$\()kube-ha ")


def is_installed(package: Path = PACKAGE) -> bool:
    """Return whether kube-ha runs as an installed package and not from a git clone."""
    return not (package.parent / FILE).is_file()


def find_project(package: Path = PACKAGE, cwd: Path | None = None) -> Path:
    """Return the directory of the Pulumi project.

    If kube-ha runs from a git clone, this is the clone. Otherwise it is the nearest directory with Pulumi.yaml at or
    above the working directory, or the working directory if there is none.
    """
    clone, cwd = package.parent, cwd or Path.cwd()
    return next((folder for folder in (clone, cwd, *cwd.parents) if (folder / FILE).is_file()), cwd)


def shipped_path(name: str, package: Path = PACKAGE) -> Path:
    """Return the path of a top-level repository file or directory. An installed package has it in `shipped/`."""
    packaged = package / "shipped" / name
    return packaged if packaged.exists() else package.parent / name


def adapt_commands(message: str, package: Path = PACKAGE) -> str:
    """Return the message with its `kube-ha` commands adapted to a git clone, or unchanged if kube-ha is installed.

    In a clone, `sudo kube-ha` becomes `sudo bin/kube-ha`, and `$(kube-ha` becomes `$(bin/kube-ha`. The clone's command
    is not on PATH under sudo, or before the user has set up the shell's environment.
    """
    return message if is_installed(package) else NOT_ON_PATH.sub(r"\1bin/kube-ha ", message)
