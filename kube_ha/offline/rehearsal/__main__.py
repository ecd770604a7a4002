"""Test the whole lifecycle of a cloud stack on an emulated cloud. No cloud account is needed."""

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

ENDINGS: Final = (signal.SIGINT, signal.SIGTERM)

FEW: Final = 3
"""Maximum number of resource types that a summary line lists by name. The HTML report lists all types."""


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m kube_ha.offline.rehearsal", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", help="test a stack end to end on an emulated cloud")
    run.add_argument("--stack", required=True, help="name of a cloud stack, as in stacks/Pulumi.<stack>.yaml")
    run.add_argument("--boot", action="store_true", help="also boot the machines from their user data (requires root)")
    run.add_argument("--report", type=Path, help="path of the HTML report (default: build/rehearsal/<stack>.html)")
    commands.add_parser("env", help="print shell exports for previewing any Pulumi program with the mock providers")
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
    """Return shell exports for `eval`. The state is stored in this clone, separate from the state of real stacks."""
    folder = environments.state() / "rehearsal"
    environment.stand_in(folder / "home", REPOSITORY / "kube_ha/offline/plugins")
    return environments.exports(environment.variables(folder / "home", folder / "state"))


def rehearse(project: Project, report: Path, *, boot: bool = False) -> int:
    """Run and print each step, write the HTML report, and return the exit status."""
    started = time.monotonic()
    steps: list[Step] = []
    error = ""
    mode = "with booted machines (takes several minutes)" if boot else "without machines (takes about a minute)"
    print(f"{project.stack}: end-to-end test on an emulated cloud, {mode} …", file=sys.stderr, flush=True)
    if boot:
        worker.prepare(project)
    with scene(project, project.settings) as cloud, lived(project, cloud, boot=boot) as life:
        try:
            for step in life.steps():
                steps.append(step)
                print(f"{step.title:20} {step.outcome.seconds:5.1f} s  {step.says}", flush=True)
        except (RehearsalError, RegionError, RefusedError, CommandError, EngineError) as failure:
            error = f"{failure}{cloud.log()}"
        checked = cloud.checked(life.made)
    report.parent.mkdir(parents=True, exist_ok=True)
    report.write_text(
        page(project.stack, steps, life.made, checked=checked, not_enforced=cloud.not_enforced, error=error)
    )
    for method, types in ((method, types) for method, types in checked.items() if types):
        type_names = ", ".join(kind.rsplit(":", 1)[1] for kind, _ in types)
        print(f"{type_names if len(types) <= FEW else f'{len(types)} types'} {method}")
    print("not tested: " + "; ".join(cloud.not_enforced))
    if error:
        print(f"error: {error}", file=sys.stderr)
    seconds = time.monotonic() - started
    print(f"{project.stack}: {'failed' if error else 'passed'} after {seconds:.0f} s; report: {report}")
    return 1 if error else 0


@contextmanager
def lived(project: Project, stage: Any, *, boot: bool) -> Iterator[Life]:
    if boot:
        with booted.life(project, stage) as life:
            yield life
    else:
        yield Life(Engine(project, stage.environment), stage)


def end(number: int, frame: FrameType | None) -> None:
    """Raise KeyboardInterrupt so that the emulator and the temporary directory are cleaned up.

    Further signals are ignored, because they would interrupt the cleanup.
    """
    for stop_signal in ENDINGS:
        signal.signal(stop_signal, signal.SIG_IGN)
    raise KeyboardInterrupt


if __name__ == "__main__":
    for ending in ENDINGS:
        signal.signal(ending, end)
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        print("interrupted; the test's temporary resources were removed", file=sys.stderr)
        sys.exit(130)
