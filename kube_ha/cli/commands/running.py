"""Parses a command line, prepares what the command needs, runs it, and reports expected errors."""

import os
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from inspect import BoundArguments
from itertools import takewhile
from typing import Final

from cyclopts import CycloptsError, MissingArgumentError

from kube_ha import sudo
from kube_ha.cli.commands import COMMANDS, UsageError, app
from kube_ha.cli.commands.base import DEFAULT_STACK, STACK_VARIABLE, Command, explain_yes, module_command
from kube_ha.places import FILE, adapt_commands, find_project, is_installed

FAILED: Final = 1
INVALID_ARGUMENTS: Final = 2

WRITTEN_FOLDERS: Final = (".state", "stacks", "build", "monitoring")
OUTPUT_OPTIONS: Final = ("file", "folder", "output")
INSTEAD_OF_STACK: Final = ("bucket", "inventory")
"""Options with which a command needs no stack."""
WITHOUT_STACK: Final = ("bucket", "clean_up")
"""Parameters with which a command uses no stack, even if PULUMI_STACK names a stack."""
YES: Final = ("--yes", "-y")
EXPECTED_ERRORS: Final = (
    ("kube_ha.cli.base.engine", "EngineError"),
    ("kube_ha.operations.base.refused", "RefusedError"),
    ("kube_ha.local.clients.client", "CloudRefusalError"),
    ("kube_ha.local.clients.client", "UnreachableError"),
    ("kube_ha.local.clients.faults", "NotRunningError"),
    ("kube_ha.local.cloud.ownership", "OwnershipError"),
    ("kube_ha.local.cloud.state", "NoAccessError"),
    ("kube_ha.node.base.cloud", "CloudError"),
    ("kube_ha.settings.text.text_files", "UnreadableError"),
    ("kube_ha.toolchain.cache", "MissingToolError"),
    ("kube_ha.toolchain.tools.install_method", "InstallMethodError"),
)


def run(words: Sequence[str], *, prepare: bool = True) -> int:
    """Run a `kube-ha` command line and return the exit status. Old syntax must already have been translated.

    Pass `prepare=False` if the tools are already installed and the environment is already set up.
    """
    try:
        function, arguments = parse(words, defaults=False)
        needs_stack = lacks_stack(arguments)
        arguments.apply_defaults()
        prepare = prepare and function.__module__.startswith(__package__)
        if prepare and (user := sudo.invoking_user(find_project())) is not None:
            return run_for_sudo_user(user, arguments)
        if needs_stack:
            # A missing stack must not hide that the command cannot run here at all.
            require_emulators(words[0], COMMANDS[words[0]], arguments)
            arguments.arguments["stack"] = default_stack()
        if prepare:
            check_target(words[0], COMMANDS[words[0]], arguments)
            if status := prepare_command(words[0], COMMANDS[words[0]], arguments):
                return status
        return function(*arguments.args, **arguments.kwargs) or 0
    except UsageError as error:
        return report(error, INVALID_ARGUMENTS)
    except Exception as error:
        if not isinstance(error, expected_errors()):
            raise
        return report(error, FAILED)


def parse(words: Sequence[str], *, defaults: bool = True) -> tuple[Callable[..., int | None], BoundArguments]:
    try:
        function, arguments, _ = app.parse_args(list(words), print_error=False, exit_on_error=False)
    except CycloptsError as error:
        lacks_only_stack = isinstance(error, MissingArgumentError) and getattr(error.argument, "name", "") == "--stack"
        if lacks_only_stack and os.environ.get(STACK_VARIABLE):
            return parse([words[0], f"--stack={default_stack()}", *words[1:]], defaults=defaults)
        raise UsageError(describe_parse_error(words, error)) from None
    if defaults:
        arguments.apply_defaults()
    return function, arguments


def describe_parse_error(words: Sequence[str], error: CycloptsError) -> str:
    if (name := words[0]) not in COMMANDS:
        return f"{error} See `kube-ha --help`"
    options = (word.partition("=")[0] for word in takewhile(lambda word: word != "--", words[1:]))
    typed = next((option for option in options if option in YES), "")
    if typed and not any(typed in argument.names for argument in app[name].assemble_argument_collection()):
        return explain_yes(name, typed)
    return f"{error} See `kube-ha {name} --help`"


def render_help(topic: str) -> str:
    """Return the help of a command, or of `kube-ha` for an empty topic. Return "" if there is no such command."""
    if topic and topic not in COMMANDS:
        return ""
    with app.console.capture() as output:
        app.help_print([topic] if topic else [], console=app.console)
    return output.get()


def lacks_stack(given: BoundArguments) -> bool:
    """Return whether the command line names no stack, and the command needs a stack or can use PULUMI_STACK."""
    stack = given.signature.parameters.get("stack")
    if stack is None or "stack" in given.arguments:
        return False
    if os.environ.get(STACK_VARIABLE):
        return not any(given.arguments.get(name) for name in WITHOUT_STACK)
    return stack.default == DEFAULT_STACK and not any(given.arguments.get(name) for name in INSTEAD_OF_STACK)


def default_stack() -> str:
    """Return PULUMI_STACK, or else `local` if the project has that stack, or else the stack that is selected in Pulumi.

    Outside a project, the default is `local`, because the commands for local machines need no project.
    """
    project, file = find_project(), f"Pulumi.{DEFAULT_STACK}.yaml"
    has_local = (project / "stacks" / file).is_file() or (project / file).is_file()
    if not os.environ.get(STACK_VARIABLE) and (has_local or not (project / FILE).is_file()):
        return DEFAULT_STACK
    from kube_ha.cli.base import selected_stack

    try:
        return selected_stack.choose(project)
    except selected_stack.NoStackError as error:
        raise UsageError(str(error)) from None


def require_emulators(name: str, needs: Command, arguments: BoundArguments) -> None:
    if (needs.emulated or arguments.arguments.get("emulated")) and is_installed():
        raise UsageError(
            f"`kube-ha {name}` uses the cloud emulators, which are not installed. Run it in a git clone of kube-ha"
        )


def check_target(name: str, needs: Command, arguments: BoundArguments) -> None:
    """Refuse a stack that the command cannot act on, and print the cluster that the command will change."""
    changes = needs.changes_cluster(arguments.arguments)
    if not (changes or needs.local_only):
        return
    from kube_ha.cli.commands import target

    if needs.local_only:
        target.require_local_stack(arguments.arguments["stack"], f"`kube-ha {name}` works only on local stacks")
    if changes:
        target.announce(arguments.arguments)


def prepare_command(name: str, needs: Command, arguments: BoundArguments) -> int:
    """Install the tools and set the environment variables that a command needs. Return the exit status."""
    require_emulators(name, needs, arguments)
    if (stack := arguments.arguments.get("stack")) is None:
        return 0
    from kube_ha.toolchain import workstation
    from kube_ha.toolchain.environment import local_networks, no_proxy_variables

    os.environ.update(no_proxy_variables(os.environ, local_networks()))
    if needs.deploys:
        from kube_ha.cli.stack import early_check

        early_check.refuse_invalid_settings(stack, find_project())
    if needs.tools:
        from kube_ha.cli.toolchain import main

        if status := main(["ready", stack, *(["--emulated"] if needs.emulated else [])]):
            return status
    elif workstation.lacks_cloud_tools(stack):
        # On a colleague's computer or a CI runner, any command can be the first. It may print JSON or a kubeconfig, and
        # may work without the missing tool.
        ready = module_command("kube_ha.cli.toolchain", "ready", stack, *(["--emulated"] if needs.emulated else []))
        subprocess.run(ready, stdout=sys.__stderr__, check=False)
    elif belongs_to_root(stack):
        advice = f", and add --stack {stack}, because sudo removes {STACK_VARIABLE}"
        raise UsageError(
            "the local stacks on this host belong to root: run this command with sudo"
            + (advice if os.environ.get(STACK_VARIABLE) == stack else "")
        )
    if needs.exports:
        from kube_ha.cli.base import login

        os.environ.update(login.environ_of(stack))
    return 0


def belongs_to_root(stack: str) -> bool:
    """Return whether the command needs sudo, because `stack` is local and the current user cannot read its files."""
    if os.geteuid() == 0:
        return False
    from kube_ha.toolchain import workstation
    from kube_ha.toolchain.image.stage import LOCAL_CLOUD

    try:
        (LOCAL_CLOUD / "state.json").stat()
    except OSError as error:
        return isinstance(error, PermissionError) and workstation.is_local(stack)
    return False


def run_for_sudo_user(user: tuple[int, int], arguments: BoundArguments) -> int:
    """Run this command in a child process. Then give ownership of the written files to the user who ran sudo."""
    from kube_ha.toolchain import cache

    project, started = find_project(), time.time() - 1  # File systems round times down.
    env = {name: value for name, value in os.environ.items() if name != "SUDO_UID"}
    # Root's bytecode in the user's folders could be neither updated nor deleted by the user.
    env.setdefault("PYTHONPYCACHEPREFIX", str(cache.root() / "pycache"))
    status = sudo.run_to_end(module_command("kube_ha", *sys.argv[1:]), env)
    if (project / ".state").is_dir():
        sudo.copy_clients(cache.bin_dir(), project)
    sudo.hand_over([project / name for name in WRITTEN_FOLDERS], user)
    outputs = [path for name in OUTPUT_OPTIONS if (path := arguments.arguments.get(name))]
    sudo.hand_over(outputs, user, since=started)
    return status


def expected_errors() -> tuple[type[Exception], ...]:
    """Return the exception types that the CLI prints as a plain error message.

    Any other exception is a bug, and is shown with a traceback.
    """
    # A module that was never imported cannot have raised an error.
    return tuple(getattr(sys.modules[module], name) for module, name in EXPECTED_ERRORS if module in sys.modules)


def report(error: Exception, status: int) -> int:
    from kube_ha.node.base.messages import printable

    print(f"error: {printable(adapt_commands(str(error)))}", file=sys.stderr)
    return status
