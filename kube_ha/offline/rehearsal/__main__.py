"""Command line: play the whole life of a cloud stack on an emulated cloud, no account needed."""

import argparse
import signal
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any, Final

from kube_ha.cli.engine import EngineError
from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane.topology import TopologyError
from kube_ha.local.provider.commands import CommandError
from kube_ha.offline.rehearsal import booted, environment
from kube_ha.offline.rehearsal.engine import Engine
from kube_ha.offline.rehearsal.life import Life, Step
from kube_ha.offline.rehearsal.project import REPOSITORY, Project
from kube_ha.offline.rehearsal.region import sandbox, worker
from kube_ha.offline.rehearsal.region.services import RegionError
from kube_ha.offline.rehearsal.report import page
from kube_ha.offline.rehearsal.scene import RehearsalError
from kube_ha.offline.rehearsal.scenes import scene
from kube_ha.settings.stack import SettingsError
from kube_ha.toolchain import environment as environments
from kube_ha.toolchain.artifacts import MissingArtifactsError
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.way_error import WayError

REFUSALS: Final = (RefusedError, SettingsError, TopologyError, MissingToolError, MissingArtifactsError, WayError)
"""Errors that refuse a run before it starts."""

ENDINGS: Final = (signal.SIGINT, signal.SIGTERM)

FEW: Final = 3
"""Types that the closing lines name; more are counted, and named on the page."""


def main(arguments: Sequence[str]) -> int:
    """Run one command; the exit status."""
    parser = argparse.ArgumentParser(prog="python -m kube_ha.offline.rehearsal", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", help="test a stack end to end on an emulated cloud")
    run.add_argument("--stack", required=True, help="a file stacks/Pulumi.<stack>.yaml of a cloud")
    run.add_argument("--boot", action="store_true", help="start the machines too, from their own user data (root)")
    run.add_argument("--report", type=Path, help="where the page goes (default: build/rehearsal/<stack>.html)")
    commands.add_parser("env", help="print the exports with which any program is previewed on mock providers")
    options = parser.parse_args(arguments)
    if options.command == "env":
        print(exports())
        return 0
    report = options.report or REPOSITORY / "build" / "rehearsal" / f"{options.stack}.html"
    try:
        with tempfile.TemporaryDirectory(prefix="kube-ha-rehearsal-") as folder:
            project = Project(Path(folder) / "project", options.stack)
            project.check()
            if options.boot and not sandbox.label():
                booted.prepare(options.stack, project.settings)
                return sandbox.run(sys.executable, "-m", "kube_ha.offline.rehearsal", *arguments)
            return rehearse(project, report, boot=options.boot)
    except REFUSALS as error:
        print(f"error: {error}", file=sys.stderr)
        return 2


def exports() -> str:
    """Lines for `eval`; the state is this clone's own, beside that of real stacks."""
    folder = environments.state() / "rehearsal"
    environment.stand_in(folder / "home", REPOSITORY / "kube_ha/offline/plugins")
    return environments.exports(environment.variables(folder / "home", folder / "state"))


def rehearse(project: Project, report: Path, *, boot: bool = False) -> int:
    """Play it, show each step when it is done, and write the page; the exit status."""
    begun = time.monotonic()
    steps: list[Step] = []
    error = ""
    long = "with machines that boot, for some minutes" if boot else "for a minute or so"
    print(f"{project.stack}: end-to-end test on an emulated cloud, {long} …", file=sys.stderr, flush=True)
    if boot:
        worker.prepare(project)
    with scene(project, project.settings) as stage, lived(project, stage, boot=boot) as life:
        try:
            for step in life.steps():
                steps.append(step)
                print(f"{step.title:20} {step.outcome.seconds:5.1f} s  {step.says}", flush=True)
        except (RehearsalError, RegionError, RefusedError, CommandError, EngineError) as refused:
            error = f"{refused}{stage.log()}"
        checked = stage.checked(life.made)
    report.parent.mkdir(parents=True, exist_ok=True)
    report.write_text(
        page(project.stack, steps, life.made, checked=checked, not_enforced=stage.not_enforced, error=error)
    )
    for way, types in ((way, types) for way, types in checked.items() if types):
        few = ", ".join(kind.rsplit(":", 1)[1] for kind, _ in types)
        print(f"{few if len(types) <= FEW else f'{len(types)} types'} {way}")
    print("not tested: " + "; ".join(stage.not_enforced))
    if error:
        print(f"error: {error}", file=sys.stderr)
    seconds = time.monotonic() - begun
    print(f"{project.stack}: {'failed' if error else 'as promised'} after {seconds:.0f} s; the page: {report}")
    return 1 if error else 0


@contextmanager
def lived(project: Project, stage: Any, *, boot: bool) -> Iterator[Life]:
    """The stack's life on this stage; with machines, if they boot."""
    if boot:
        with booted.life(project, stage) as life:
            yield life
    else:
        yield Life(Engine(project, stage.environment), stage)


def end(number: int, frame: FrameType | None) -> None:
    """Let a termination unwind as Ctrl-C does: the pretended cloud and the folder go with us. A second one would leave
    some of it."""
    for ending in ENDINGS:
        signal.signal(ending, signal.SIG_IGN)
    raise KeyboardInterrupt


if __name__ == "__main__":
    for ending in ENDINGS:
        signal.signal(ending, end)
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        print("interrupted; nothing of the test is left", file=sys.stderr)
        sys.exit(130)
