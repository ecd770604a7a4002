"""Read the shell and Lua scripts that lie beside the modules that use them."""

import shlex
from pathlib import Path
from typing import Final

COMMENTS: Final = {".sh": "#", ".lua": "--"}


def beside(module_file: str, suffix: str = ".sh") -> str:
    """Return the script that has a module's name. It has no comments, so editing one changes nothing on a machine."""
    return without_comments(Path(module_file).with_suffix(suffix).read_text(encoding="utf-8"), suffix)


def with_variables(script: Path, **variables: object) -> str:
    """Return a shell script, preceded by the assignments of the variables that it reads."""
    assignments = "".join(f"{name}={shlex.quote(str(value))}\n" for name, value in variables.items())
    return f"#!/bin/sh\n{assignments}{without_comments(script.read_text(encoding='utf-8'), '.sh')}"


def without_comments(text: str, suffix: str) -> str:
    lines = text.splitlines(keepends=True)
    return "".join(line for line in lines if line.strip() and not line.lstrip().startswith(COMMENTS[suffix]))
