"""The program that carries a session of AWS Session Manager: AWS's own `session-manager-plugin`."""

import platform
import shutil
import subprocess
from pathlib import Path
from typing import Final

from kube_ha.cli.refused import RefusedError

NAME: Final = "session-manager-plugin"
LAST_WITH_TOKEN_IN_ARGUMENTS: Final = (1, 2, 497, 0)
"""Newer ones take the session's token from their environment, where other users of the machine do not see it."""

DOWNLOADS: Final = "https://s3.amazonaws.com/session-manager-downloads/plugin/latest"
PAGE: Final = (
    "https://docs.aws.amazon.com/systems-manager/latest/userguide/session-manager-working-with-install-plugin.html"
)


def how_to_get(system: str = platform.system(), machine: str = platform.machine()) -> str:
    """The command that installs it."""
    if system == "Darwin":
        return "brew install --cask session-manager-plugin"
    folder = "ubuntu_arm64" if machine in {"aarch64", "arm64"} else "ubuntu_64bit"
    return f"curl -fsSLO {DOWNLOADS}/{folder}/{NAME}.deb && sudo dpkg -i {NAME}.deb (other systems: {PAGE})"


def find() -> Path | None:
    """Its path."""
    found = shutil.which(NAME)
    return Path(found) if found else None


def checked() -> Path:
    """The same, of a version that keeps tokens to itself.

    Raises:
        RefusedError: it is not there, or too old; with how to get it.
    """
    found = find()
    if found is None:
        raise RefusedError(f"{NAME} is not installed, which AWS's Session Manager needs: {how_to_get()}")
    said = subprocess.run([found, "--version"], capture_output=True, text=True, check=False).stdout.strip()
    parts = said.split(".")
    if not all(part.isdigit() for part in parts) or tuple(map(int, parts)) <= LAST_WITH_TOKEN_IN_ARGUMENTS:
        raise RefusedError(f"{found}: version {said or 'unknown'} is too old: {how_to_get()}")
    return found
