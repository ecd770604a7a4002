"""Implements `pulumi install`: creates a program's virtual environment and installs its requirements.txt."""

from collections.abc import Mapping
from pathlib import Path


def install_commands(options: Mapping[str, object], root: str, directory: str, python: str) -> list[list[str]]:
    """Return the commands that create a virtual environment and install the requirements.txt of `directory`.

    `root` is the directory of the Pulumi YAML file. A directory without requirements.txt, such as that of a local
    provider, gets only the virtual environment and the newest packaging tools.
    """
    commands = []
    if virtualenv := options.get("virtualenv"):
        folder = Path(root, str(virtualenv))
        commands.append([python, "-m", "venv", str(folder)])
        python = str(folder / "bin" / "python")
    install = [python, "-m", "pip", "install"]
    commands.append([*install, "--upgrade", "pip", "setuptools", "wheel"])
    if Path(directory, "requirements.txt").is_file():
        commands.append([*install, "-r", "requirements.txt"])
    return commands


def is_environment_missing(options: Mapping[str, object], root: str) -> bool:
    """Return whether the project names a virtual environment whose directory is absent or empty."""
    virtualenv = options.get("virtualenv")
    return bool(virtualenv) and not any(Path(root, str(virtualenv)).glob("*"))
