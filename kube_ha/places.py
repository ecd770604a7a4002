"""Locate the kube-ha package and the user's Pulumi project.

If kube-ha runs from a git clone, that clone is the Pulumi project.
"""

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

    If kube-ha runs from a git clone, this is the clone. Otherwise search for Pulumi.yaml from the working directory
    upwards. If none is found, return the working directory.
    """
    clone, cwd = package.parent, cwd or Path.cwd()
    return next((folder for folder in (clone, cwd, *cwd.parents) if (folder / FILE).is_file()), cwd)


def shipped_path(name: str, package: Path = PACKAGE) -> Path:
    """Return the path of a file or directory from the top level of kube-ha's repository.

    An installed kube-ha package keeps its copy in `shipped/`.
    """
    packaged = package / "shipped" / name
    return packaged if packaged.exists() else package.parent / name


def adapt_commands(message: str, package: Path = PACKAGE) -> str:
    """Rewrite the `kube-ha` commands in a message so that they work in a git clone.

    In a clone, `kube-ha` is not on PATH under sudo, or before the shell is set up. After `sudo` or `$(`, it therefore
    becomes `bin/kube-ha`. If kube-ha is an installed package, the message is unchanged.
    """
    return message if is_installed(package) else NOT_ON_PATH.sub(r"\1bin/kube-ha ", message)
