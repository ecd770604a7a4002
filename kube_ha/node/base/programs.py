"""Run another program, and turn each way in which it can fail into the caller's type of error."""

import subprocess
from collections.abc import Callable, Mapping, Sequence
from os import PathLike


def output_of(
    command: Sequence[str | PathLike[str]],
    error_type: Callable[[str], BaseException],
    *,
    timeout: float | None,
    stdin: str | None = None,
    env: Mapping[str, str] | None = None,
    name: str = "",
    last_lines: int = 0,
    check: bool = True,
) -> str:
    """Run `command`, and return its standard output.

    Args:
        error_type: The error to raise if the program times out, or if it fails and `check` is set. A missing program
            raises `FileNotFoundError`.
        name: The command as errors show it. Default: the whole command.
        last_lines: Number of lines from the end of the program's message to put in the error. Default: all.
    """
    name = name or " ".join(map(str, command))
    try:
        result = subprocess.run(
            command, input=stdin, env=env, capture_output=True, text=True, check=False, timeout=timeout
        )
    except subprocess.TimeoutExpired:
        raise error_type(f"`{name}` timed out after {timeout:g} s") from None
    if check and result.returncode != 0:
        lines = (result.stderr.strip() or result.stdout.strip()).splitlines()[-last_lines:]
        raise error_type(f"`{name}` failed: " + ("\n".join(lines) or f"exit code {result.returncode}"))
    return result.stdout
