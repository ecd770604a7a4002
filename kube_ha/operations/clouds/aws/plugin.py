"""Finds and checks AWS's `session-manager-plugin`."""

import platform
import shutil
import subprocess
from pathlib import Path
from typing import Final

from kube_ha.operations.base.refused import RefusedError

NAME: Final = "session-manager-plugin"
LAST_WITH_TOKEN_IN_ARGUMENTS: Final = (1, 2, 497, 0)
"""Last version of `session-manager-plugin` that takes the session token as a command-line argument.

Other users of the workstation can see arguments. Newer versions read the token from the environment instead.
"""

DOWNLOADS: Final = "https://s3.amazonaws.com/session-manager-downloads/plugin/latest"
PAGE: Final = (
    "https://docs.aws.amazon.com/systems-manager/latest/userguide/session-manager-working-with-install-plugin.html"
)


def install_command(system: str = platform.system(), machine: str = platform.machine()) -> str:
    if system == "Darwin":
        return "brew install --cask session-manager-plugin"
    folder = "ubuntu_arm64" if machine in {"aarch64", "arm64"} else "ubuntu_64bit"
    return f"curl -fsSLO {DOWNLOADS}/{folder}/{NAME}.deb && sudo dpkg -i {NAME}.deb (other systems: {PAGE})"


def find() -> Path | None:
    path = shutil.which(NAME)
    return Path(path) if path else None


def require() -> Path:
    """Return the path of `session-manager-plugin`.

    Raises:
        RefusedError: The plugin is not installed, or is so old that it exposes the session token to other users.
    """
    path = find()
    if path is None:
        raise RefusedError(
            f"AWS Session Manager needs {NAME}, which is not installed. To install it: {install_command()}"
        )
    version = subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout.strip()
    parts = version.split(".")
    if not all(part.isdigit() for part in parts) or tuple(map(int, parts)) <= LAST_WITH_TOKEN_IN_ARGUMENTS:
        raise RefusedError(
            f"{path} is too old (version {version or 'unknown'}) and could expose the session token to other"
            f" users of this workstation. To update it, run: {install_command()}"
        )
    return path
