"""The cyclopts application, the decorator that registers a command, and the options that commands share."""

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, NoReturn

from cyclopts import App, Group, Parameter, Token
from cyclopts.validators import Number

from kube_ha import __version__

if TYPE_CHECKING:
    from kube_ha.cli.base.engine import Engine

EXIT_CODES: Final = """\
Exit codes: 0 success; 1 the command failed or a check found a problem; 2 invalid arguments, or no conclusive result \
(drills, drift); 3 the cluster is not healthy (status); 130 interrupted."""

app = App(
    name="kube-ha",
    help=f"Deploy and operate highly available Kubernetes control planes.\n\n{EXIT_CODES}",
    version=f"kube-ha {__version__}",
    default_parameter=Parameter(negative=()),
)

CLUSTERS, ACCESS, BACKUPS, KEYS, MONITORING, LOCAL, DRILLS, TOOLS = (
    Group(title, sort_key=position)
    for position, title in enumerate(
        ("Clusters", "Access and workers", "Backups", "Keys", "Monitoring", "Local machines", "Drills", "Tools")
    )
)
app["--help"].group = app["--version"].group = TOOLS


class UsageError(ValueError):
    """The arguments are invalid, and nothing was run."""


def expand_home(_: type, tokens: Sequence[Token]) -> Path:
    """Convert a command-line argument to a `Path`, and expand a leading `~/`.

    Shells do not expand the `~` in an argument such as `--file=~/keys.json`.
    """
    text = tokens[0].value
    return Path(text).expanduser() if text.partition("/")[0] == "~" else Path(text)


DEFAULT_STACK: Final = "local"
"""Default of `--stack`. `running.run` replaces it with PULUMI_STACK, or in a project without this stack with the stack
that is selected in Pulumi.
"""
STACK_VARIABLE: Final = "PULUMI_STACK"
Stack = Annotated[
    str,
    Parameter(
        name=("--stack", "-s"),
        help="Name of the Pulumi stack.",
        show_default=lambda name: f"{STACK_VARIABLE}, or else {name} if it exists, or else the selected stack",
    ),
]
Cluster = Annotated[
    str,
    Parameter(
        show_default=False, help="Name of the cluster's component, if your own Pulumi program creates several clusters."
    ),
]
Yes = Annotated[bool, Parameter(name=("--yes", "-y"), show_default=False, help="Do not ask for confirmation.")]
Json = Annotated[bool, Parameter(name="--json", show_default=False, help="Print JSON.")]
Flag = Annotated[bool, Parameter(show_default=False)]
Text = Annotated[str, Parameter(show_default=False)]
Count = Annotated[int, Parameter(validator=Number(gte=1))]
File = Annotated[Path, Parameter(converter=expand_home)]
OptionalFile = Annotated[Path | None, Parameter(converter=expand_home)]

Changes = bool | Callable[[Mapping[str, Any]], bool]
ASKS_LIKE_UP: Final = (
    "asks only if the stack file has other changes that `kube-ha up` would ask about. Apply those changes first, with"
    " `kube-ha up --yes`"
)


@dataclass(frozen=True)
class Command:
    """Metadata of a CLI command: its group in `--help`, and the setup that it needs before it runs."""

    group: Group
    tools: bool = False
    """Whether to check this host and install the stack's tools before the command runs."""
    emulated: bool = False
    """Whether the command runs the stack on an emulated cloud. Emulation needs a git clone of kube-ha.

    Such a command may use mock providers, and tools built from source instead of official downloads.
    """
    exports: bool = False
    """Whether the command needs the environment variables that `kube-ha env` prints. They are set before it runs."""
    deploys: bool = False
    """Whether the command runs the program with the stack file as it is. Invalid settings are then refused first."""
    changes: Changes = False
    """Whether the command can change a cluster, or a function that decides this from the command's arguments.

    Such a command first prints which cluster it acts on.
    """
    local_only: bool = False
    """Whether the command refuses a stack that is not local."""
    asks: str = ""
    """For a command without `--yes` that can ask for confirmation: when it asks, and how to avoid the prompt.

    The text continues the sentence "The command ...".
    """

    def changes_cluster(self, arguments: Mapping[str, Any]) -> bool:
        return self.changes(arguments) if callable(self.changes) else self.changes


COMMANDS: Final[dict[str, Command]] = {}
OPENED: Final[dict[tuple[str, str], Engine]] = {}
"""Engines that have already read their state, by stack and cluster. `open_cluster` returns each of them once."""


def command[Function: Callable[..., int]](
    group: Group,
    name: str = "",
    *,
    tools: bool = False,
    emulated: bool = False,
    exports: bool = False,
    deploys: bool = False,
    changes: Changes = False,
    local_only: bool = False,
    asks: str = "",
) -> Callable[[Function], Function]:
    """Return a decorator that registers a function as a `kube-ha` command.

    The function must return an exit status. The default command name is the function's name, with `-` for `_`.
    """

    def register(function: Function) -> Function:
        command_name = name or function.__name__.replace("_", "-")
        app.command(function, name=command_name, group=group, sort_key=len(COMMANDS), version_flags=())
        COMMANDS[command_name] = Command(group, tools, emulated, exports, deploys, changes, local_only, asks)
        return function

    return register


def explain_yes(name: str, typed: str) -> str:
    """Return the error for `typed`, which is a form of `--yes`, after a command that has no such option."""
    if asks := COMMANDS[name].asks:
        return f"`kube-ha {name}` does not accept {typed}, and nothing was run. The command {asks}"
    return f"{typed} is not needed, because `kube-ha {name}` never asks for confirmation. Run the command without it"


def open_stack(stack: str) -> Engine:
    """Return the Pulumi CLI wrapper (`Engine`) for a stack that is configured by a kube-ha stack file.

    Raises:
        RefusedError: The project is the user's own Pulumi program, which uses kube-ha only as a component.
    """
    from kube_ha.cli.base.component_engine import is_own_program
    from kube_ha.cli.base.engine import Engine
    from kube_ha.operations.base.refused import RefusedError
    from kube_ha.toolchain.environment import REPOSITORY

    if is_own_program(REPOSITORY):
        raise RefusedError(
            f"this command needs a project with kube-ha stack files, but {REPOSITORY} contains your own"
            " Pulumi program. Use `pulumi preview`, `pulumi up` or `pulumi destroy` instead. A kube-ha"
            " command works with your own program only if its --help lists the --cluster option"
        )
    return Engine(stack, REPOSITORY)


def open_cluster(stack: str, cluster: str, *, kubectl: bool = False) -> Engine:
    """Return the Pulumi CLI wrapper (`Engine`) for one cluster.

    With kube-ha stack files, each stack is one cluster. In the user's own Pulumi program, `cluster` names the
    component. For such a program, `kubectl=True` also installs kubectl if it is missing.
    """
    from kube_ha.cli.base.component_engine import ComponentEngine, is_own_program
    from kube_ha.cli.base.engine import Engine
    from kube_ha.operations.base.kubectl import install_kubectl
    from kube_ha.operations.base.refused import RefusedError
    from kube_ha.toolchain.environment import REPOSITORY

    if not is_own_program(REPOSITORY):
        if cluster not in ("", stack):
            raise RefusedError(
                f"--cluster {cluster}: this option is not needed, because a stack file has only one cluster."
                " Remove the option"
            )
        return Engine(stack, REPOSITORY)
    engine = OPENED.pop((stack, cluster), None) or ComponentEngine(stack, REPOSITORY, cluster)
    # The command's preparation may have set variables since the engine was opened.
    engine.env = dict(os.environ)
    # Reading `cluster` validates the name before anything is downloaded.
    if kubectl and engine.cluster:
        install_kubectl()
    return engine


def writable(file: Path, option: str = "--file") -> Path:
    """Return `file`, or raise `UsageError` if its directory is missing or not writable."""
    if not file.parent.is_dir():
        raise UsageError(f"{option} {file}: the directory {file.parent} does not exist. Create it first")
    if not os.access(file.parent, os.W_OK):
        raise UsageError(
            f"{option} {file}: you do not have permission to write to the directory {file.parent}. Choose another"
            " directory"
        )
    return file


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the `python -m MODULE` command line for a child process.

    If this process runs with `-P`, which keeps the working directory off sys.path, the child does too.
    """
    return [sys.executable, *(["-P"] if sys.flags.safe_path else []), "-m", module, *arguments]


def exec_module(module: str, *arguments: str) -> NoReturn:
    """Replace this process with `python -m MODULE`. Use this for modules that install their own signal handlers."""
    sys.stdout.flush()
    os.execv(sys.executable, module_command(module, *arguments))  # noqa: S606 - no shell is involved
