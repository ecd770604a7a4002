"""Command line: get every tool of the table, print the environment that uses them."""

import argparse
import os
import signal
import sys
from collections.abc import Sequence

from kube_ha.offline.plugins import python_host
from kube_ha.toolchain import desk, environment, plugins, store
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.download import Fetcher
from kube_ha.toolchain.image import __main__ as image
from kube_ha.toolchain.image import build
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import complain, console, print_table
from kube_ha.toolchain.tool import Tool
from kube_ha.toolchain.versions import tool
from kube_ha.toolchain.way_error import WayError

Row = tuple[str, str, str]

LOG_WIDTH = 200
INTERRUPTED = 130


def main(arguments: Sequence[str]) -> int:
    """Run one command; the exit status."""
    # An exception, so that what runs is ended and partial folders are removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    options = parser().parse_args(arguments)
    if options.command == "env":
        if options.rehearsal:
            from kube_ha.offline.rehearsal import __main__ as rehearsal  # noqa: PLC0415 - it takes the tests' libraries

            print(rehearsal.exports())
        else:
            print(environment.exports(environment.variables()))
        return 0
    if options.command == "all":
        if os.geteuid() != 0:
            console.print("without root this gets the tools alone: the machine image needs root")
        return get(desk.everything(), quiet=False) or image.main()
    if options.command == "ready":
        return ready(options.stack)
    try:
        chosen = [tool(name) for name in options.names] or desk.everything()
    except KeyError as error:
        complain(error.args[0])
        return 2
    return get(chosen, quiet=options.quiet)


def parser() -> argparse.ArgumentParser:
    """The command line."""
    top = argparse.ArgumentParser(prog="python -m kube_ha.toolchain", description=__doc__)
    commands = top.add_subparsers(dest="command", required=True)
    tools = commands.add_parser("tools", help="get what is missing, then list what came from where")
    tools.add_argument("names", nargs="*", metavar="TOOL", help="only these (default: the whole table)")
    tools.add_argument("--quiet", action="store_true", help="no list when everything is there")
    stack = commands.add_parser("ready", help="get what the commands of a stack need on this machine")
    stack.add_argument("stack", metavar="STACK")
    commands.add_parser("all", help="get every tool and the machine image, then list what came from where")
    exports = commands.add_parser("env", help="print the exports that put the tools on PATH and set Pulumi's backend")
    exports.add_argument("--rehearsal", action="store_true", help="those of the emulated clouds")
    return top


def ready(stack: str) -> int:
    """Get what a stack's commands need, and nothing else; the exit status."""
    local = desk.is_local(stack)
    try:
        # Tools take long to build: whoever cannot run the machines is told before.
        if local:
            build.check_root()
        return get(desk.tools(stack), quiet=True) or int(local and not build.build())
    except (WayError, MissingToolError) as error:
        complain(error)
        return 1


def get(tools: Sequence[Tool], *, quiet: bool) -> int:
    """Get the tools; where all are there nobody who installs is waited for. The exit status."""
    installer = Installer()
    if all(installer.present(each) for each in tools) and python_host.ready() and plugins.ready(environment.REPOSITORY):
        return install(installer, tools, quiet=quiet)
    with store.lock(lambda who: console.print(f"waiting for {who}, which is installing tools …")):
        return install(installer, tools, quiet=quiet)


def install(installer: Installer, tools: Sequence[Tool], *, quiet: bool) -> int:
    """Get the tools, as many as can be had, and say at the end which could not; the exit status."""
    rows: list[Row] = []
    errors: list[str] = []
    new = False
    for each in tools:
        try:
            done = installer.install(each)
        except WayError as error:
            errors.append(str(error))
            continue
        rows.append((each.name, done.version, done.source))
        new = new or done.new
    if "pulumi" in [name for name, _, _ in rows]:
        more, failed = engine_parts(installer.fetcher)
        rows += more
        errors += failed
    if new or not quiet:
        print_table(("tool", "version", "from"), rows, LOG_WIDTH)
    for message in errors:
        complain(message)
    return 1 if errors else 0


def engine_parts(fetcher: Fetcher) -> tuple[list[Row], list[str]]:
    """Get what the engine needs besides its CLI: rows of the listing, and errors."""
    rows: list[Row] = []
    try:
        python_host.ensure()
        for plugin in plugins.ensure(environment.REPOSITORY, fetcher):
            rows.append((f"pulumi plugin {plugin.name}", plugin.version, plugin.source))
    except WayError as error:
        return rows, [str(error)]
    return rows, []


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        console.print("interrupted; run it again and it goes on where it stopped")
        sys.exit(INTERRUPTED)
