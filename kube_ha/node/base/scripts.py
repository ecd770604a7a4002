"""Read the shell and Lua scripts that lie beside the modules that use them."""

from pathlib import Path
from typing import Final

COMMENTS: Final = {".sh": "#", ".lua": "--"}


def beside(module_file: str, suffix: str = ".sh") -> str:
    """Return the script that has a module's name. It has no comments, so editing one changes nothing on a machine."""
    return without_comments(Path(module_file).with_suffix(suffix).read_text(encoding="utf-8"), suffix)


def without_comments(text: str, suffix: str) -> str:
    lines = text.splitlines(keepends=True)
    return "".join(line for line in lines if line.strip() and not line.lstrip().startswith(COMMENTS[suffix]))
