"""`kube-ha NAME`, and what `make NAME` runs in a clone."""

import os
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Final

from kube_ha import __version__, sudo
from kube_ha.commands import CLUSTER, COMMANDS, OFF, STACK, Command, WordsError, listing
from kube_ha.places import find_project

OF_MAKE: Final = "--make"
"""Before a command: its variables are in the environment, where `make` puts them."""
TYPED: Final = "KUBE_HA_TYPED"
"""The names on make's command line."""
ALIKE: Final = 0.75
"""One wrong letter in four."""

USAGE: Final = """\
kube-ha COMMAND [STACK] [NAME=value …]

  kube-ha new prod-aws     begin here: a folder for Pulumi with this stack
  CLUSTER=name             in your own program: the component, if the stack has several
  kube-ha --version        print the version

"""
WRITTEN: Final = (".state", "stacks", "build", "monitoring")
"""Folders of the project that commands write to."""
OUTPUTS: Final = ("FILE", "FOLDER", "OUTPUT")
"""Variables that name a file or folder which a command writes."""
REFUSED: Final = 2
INTERRUPTED: Final = 130


def main() -> int:
    """Run a command in the place of this process; the exit status where it does not come to that."""
    if sys.argv[1:] == ["--version"]:
        print(f"kube-ha {__version__}")
        return 0
    try:
        return dispatch()
    except WordsError as error:
        return refuse(str(error))


def dispatch() -> int:
    """The same. Raises `WordsError`."""
    given: Mapping[str, str] = os.environ
    match sys.argv[1:]:
        case [program, "help"] if program == OF_MAKE:
            print(listing("make"), end="")
            return 0
        case [program, name] if program == OF_MAKE:
            # A clone has only stack files, and CLUSTER is a common name in a shell's environment.
            command, given = COMMANDS[name], {key: value for key, value in given.items() if key != CLUSTER.name}
            refuse_ignored(command, given)
        case [] | ["help" | "-h" | "--help", *_]:
            print(USAGE + listing("kube-ha"), end="")
            return 0
        case ["new", *words]:
            return replace("kube_ha.cli.new", words, os.environ)
        case [name, *words] if name in COMMANDS:
            command, given = COMMANDS[name], variables(words)
            accepted = dict.fromkeys((STACK.name, *command.variables()))
            if strange := [one for one in given if one not in accepted]:
                raise WordsError(f"{strange[0]}: {name} does not take it; accepted: {', '.join(accepted)}")
        case [name, *_]:
            return refuse(f"{name}: no such command; accepted: new, {', '.join(COMMANDS)}")
    if (user := sudo.invoking_user(find_project())) is not None:
        return run_for(user, given)
    return run(command, given)


def run_for(user: tuple[int, int], given: Mapping[str, str]) -> int:
    """Run this command again in a child process, then give its files to the user who ran sudo."""
    from kube_ha.toolchain import cache  # noqa: PLC0415 - only needed under sudo

    started = time.time() - 1  # File systems round times down.
    env = {name: value for name, value in os.environ.items() if name != "SUDO_UID"}
    # Root's bytecode in the user's folders could be neither updated nor deleted by the user.
    env.setdefault("PYTHONPYCACHEPREFIX", str(cache.root() / "pycache"))
    status = sudo.run_to_end([sys.executable, "-m", "kube_ha", *sys.argv[1:]], env)
    if (find_project() / ".state").is_dir():
        sudo.copy_clients(cache.bin_dir(), find_project())
    sudo.hand_over([find_project() / name for name in WRITTEN], user)
    sudo.hand_over([Path(given[name]) for name in OUTPUTS if given.get(name)], user, since=started)
    return status


def refuse_ignored(command: Command, given: Mapping[str, str]) -> None:
    """Raise `WordsError` for what make would pass over, so that `make down STAK=x` does not delete the default stack.

    Names that resemble none of ours are for other programs, such as AWS_PROFILE.
    """
    known = {name for one in COMMANDS.values() for name in one.variables()} - {CLUSTER.name}
    for name in set(given.get(TYPED, "").split()) - known:
        if meant := get_close_matches(name.upper(), known, n=1, cutoff=ALIKE):
            raise WordsError(f"{name}: no such variable; did you mean {meant[0]}? Nothing was changed")
    if given.get("DRY_RUN", "") not in OFF and "DRY_RUN" not in command.variables():
        raise WordsError(f"DRY_RUN={given['DRY_RUN']}: this command has no dry run; nothing was changed")


def variables(words: Sequence[str]) -> Mapping[str, str]:
    """The variables typed after a command: `NAME=value` as for make; a word without a name is the stack.

    Raises:
        WordsError: a second word without a name.
    """
    found: dict[str, str] = {}
    for word in words:
        name, text = re.fullmatch(r"(?:([A-Z_]+)=)?(.*)", word, re.DOTALL).groups()  # type: ignore[union-attr]
        if (name := name or STACK.name) in found:
            raise WordsError(f"{word}: {name} is {found[name]} already; accepted: a stack, then NAME=value")
        found[name] = text
    return found


def run(command: Command, given: Mapping[str, str]) -> int:
    """Get the tools that a command takes, then run it."""
    words = command.arguments(given)
    if not command.tools and STACK.name in command.variables() and runs_as_root(next(STACK.words(given))):
        raise WordsError("the local stacks on this host belong to root: run this command with sudo")
    if command.tools:
        ready = [sys.executable, "-m", "kube_ha.toolchain", "ready", *STACK.words(given)]
        ready += ["--emulated"] if command.emulated else []
        if (status := subprocess.run(ready, check=False).returncode) != 0:
            return status
    if not command.exports:
        return replace(command.module, words, os.environ)
    # After the tools: it says where they are.
    from kube_ha.cli import login  # noqa: PLC0415 - `make help` works without libraries

    return replace(command.module, words, login.environ_of(next(STACK.words(given))))


def runs_as_root(stack: str) -> bool:
    """Return whether a stack is local, and the local cloud has files that this user may not read."""
    if os.geteuid() == 0:
        return False
    from kube_ha.toolchain import workstation  # noqa: PLC0415 - `make help` works without libraries
    from kube_ha.toolchain.image.stage import LOCAL_CLOUD  # noqa: PLC0415

    try:
        (LOCAL_CLOUD / "state.json").stat()
    except OSError as error:
        return isinstance(error, PermissionError) and workstation.is_local(stack)
    return False


def replace(module: str, words: Sequence[str], env: Mapping[str, str]) -> int:
    """Become the command: its signals and its exit status are its own."""
    sys.stdout.flush()
    os.execve(sys.executable, [sys.executable, "-m", module, *words], dict(env))  # noqa: S606 - a list that we build


def refuse(message: str) -> int:
    """Say why nothing was run; the exit status."""
    print(f"error: {message}", file=sys.stderr)
    return REFUSED


def typed() -> None:
    """The command line."""
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)


if __name__ == "__main__":
    typed()
