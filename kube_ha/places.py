"""The folders of this program, and of the project that uses it: in a clone both are the same folder."""

import re
from pathlib import Path
from typing import Final

from kube_ha.commands import COMMANDS

PACKAGE: Final = Path(__file__).parent
FILE: Final = "Pulumi.yaml"
IN_A_CLONE: Final = re.compile(rf"\bmake (?:-s )?(?=(?:{'|'.join(COMMANDS)})\b)")


def installed(package: Path = PACKAGE) -> bool:
    """Whether this is an installed package, and no clone."""
    return not (package.parent / FILE).is_file()


def project(package: Path = PACKAGE, here: Path | None = None) -> Path:
    """The folder with Pulumi.yaml and the stacks: the clone, or of an installed package the nearest from here up."""
    clone, here = package.parent, here or Path.cwd()
    return next((folder for folder in (clone, here, *here.parents) if (folder / FILE).is_file()), here)


def shipped(name: str, package: Path = PACKAGE) -> Path:
    """A file or folder of the repository's top, which an installed package has inside."""
    inside = package / "shipped" / name
    return inside if inside.exists() else package.parent / name


def typed(message: str, package: Path = PACKAGE) -> str:
    """A message that names commands as one types them in a clone, for whoever reads it here."""
    return IN_A_CLONE.sub("kube-ha ", message) if installed(package) else message
