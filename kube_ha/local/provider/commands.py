"""Run system commands, and raise errors that include the command and its output."""

import subprocess
from collections.abc import Sequence


class CommandError(Exception):
    """A system command failed."""


def run(*argv: str, stdin: str | None = None, timeout: float = 60) -> str:
    """Run a command and return its standard output.

    Raises:
        CommandError: The command failed, is not installed, or ran longer than `timeout` seconds.
    """
    try:
        result = subprocess.run(argv, input=stdin, capture_output=True, text=True, timeout=timeout, check=False)
    except FileNotFoundError as error:
        raise CommandError(f"{argv[0]} is not installed. Run `kube-ha tools`") from error
    except subprocess.TimeoutExpired as error:
        raise CommandError(f"{' '.join(argv)}: timed out after {timeout:g} s") from error
    if result.returncode:
        output = (result.stderr or result.stdout).strip() or f"exit code {result.returncode}"
        raise CommandError(f"{' '.join(argv)}: {output}")
    return result.stdout


def ip(namespace: str | None, commands: Sequence[str]) -> None:
    """Run `ip` commands in a network namespace, or on the host if `namespace` is None. Stop at the first failure."""
    namespace_args = ("-n", namespace) if namespace else ()
    run("ip", *namespace_args, "-batch", "-", stdin="\n".join(commands) + "\n")
