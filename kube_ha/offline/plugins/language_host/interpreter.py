"""Selects the Python interpreter for a program or plugin in the same way as the official language host."""

import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path


class InterpreterError(Exception):
    """No usable Python interpreter was found."""


@dataclass(frozen=True)
class Interpreter:
    python: str
    env: Mapping[str, str]


def select_interpreter(
    options: Mapping[str, object], root: str, environ: Mapping[str, str] = os.environ
) -> Interpreter:
    """Return the interpreter in `runtime.options.virtualenv` (relative to `root`), or the one on PATH if that is unset.

    Raises:
        InterpreterError: The virtual environment is invalid, or PATH has no Python.
    """
    virtualenv = options.get("virtualenv")
    if not virtualenv:
        return Interpreter(system_python(environ), environ)
    folder = Path(root, str(virtualenv))
    python = folder / "bin" / "python"
    if not python.is_file():
        raise InterpreterError(
            f"runtime.options.virtualenv is {virtualenv!r}, but {folder} has no bin/python. Run `pulumi"
            " install` to create the virtual environment"
        )
    env = {name: value for name, value in environ.items() if name not in ("PYTHONHOME", "VIRTUAL_ENV")}
    env["VIRTUAL_ENV"] = str(folder)
    env["PATH"] = os.pathsep.join(filter(None, [str(folder / "bin"), environ.get("PATH", "")]))
    return Interpreter(str(python), env)


def system_python(environ: Mapping[str, str]) -> str:
    """Return the path of the command in PULUMI_PYTHON_CMD, or else of the Python on PATH."""
    names = [command] if (command := environ.get("PULUMI_PYTHON_CMD")) else ["python3", "python"]
    for name in names:
        if executable := shutil.which(name, path=environ.get("PATH")):
            return executable
    raise InterpreterError(
        f"cannot find {' or '.join(names)} on PATH. Install Python, or set runtime.options.virtualenv in Pulumi.yaml"
    )
