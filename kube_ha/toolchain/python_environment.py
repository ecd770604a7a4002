"""Create or repair the virtual environment of a clone: `python3 kube_ha/toolchain/python_environment.py .venv`.

This script runs on the user's own Python, which may be too old for the rest of kube-ha.
"""

import shutil
import subprocess
import sys
from pathlib import Path

MINIMUM = (3, 15)
VERSION = f"{sys.version_info[0]}.{sys.version_info[1]}"
INSTALL_VENV = f"sudo apt-get install python{VERSION}-venv"
USABLE = f"import pip, sys; sys.exit(sys.version_info < {MINIMUM})"


def is_usable(folder: Path) -> bool:
    try:
        return subprocess.run([folder / "bin/python", "-c", USABLE], capture_output=True, check=False).returncode == 0
    except OSError:
        return False


def ensure(folder: Path) -> str:
    """Make `folder` a usable virtual environment. Return an error message, or an empty string on success."""
    if is_usable(folder):
        return ""
    if sys.version_info < MINIMUM:
        return (
            f"kube-ha needs Python 3.15 or newer, but {sys.executable} is {VERSION}. Install it, for example with"
            " `uv python install 3.15`. If it is already installed, run: make environment PYTHON=/path/to/python3.15"
        )
    result = subprocess.run(
        [sys.executable, "-m", "venv", "--clear", folder], capture_output=True, text=True, check=False
    )
    if result.returncode == 0:
        return ""
    output = (result.stdout + result.stderr).strip()
    if "ensurepip" in output and shutil.which("apt-get"):
        return f"Python {VERSION} cannot create virtual environments. Run: {INSTALL_VENV}"
    return f"{sys.executable} could not create {folder}: {output}"


if __name__ == "__main__":
    error = ensure(Path(sys.argv[1]))
    sys.exit(f"error: {error}" if error else 0)
