"""Implements `pulumi install`: creates a program's virtual environment and installs its requirements.txt."""

from collections.abc import Mapping
from pathlib import Path


def install_commands(options: Mapping[str, object], root: str, directory: str, python: str) -> list[list[str]]:
    """Return the commands that create a virtual environment and install the requirements.txt of `directory`.

    `root` is the directory of the Pulumi YAML file. A directory without requirements.txt, such as that of a local
    provider, gets only the virtual environment.
    """
    commands = []
    if virtualenv := options.get("virtualenv"):
        folder = Path(root, str(virtualenv))
        commands.append([python, "-m", "venv", str(folder)])
        python = str(folder / "bin" / "python")
    if Path(directory, "requirements.txt").is_file():
        commands.append([python, "-m", "pip", "install", "--disable-pip-version-check", "-r", "requirements.txt"])
    return commands
