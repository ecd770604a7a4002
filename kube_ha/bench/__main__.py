"""Command line: what a stack costs. A local one must be up; of one on a cloud only the program is measured, on
mock providers.
"""

import argparse
import sys
from collections.abc import Sequence

from kube_ha.bench import cloud_program, program, replacement, spread, usage
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.refused import RefusedError
from kube_ha.local.provider.client import CloudRefusalError, UnreachableError, root
from kube_ha.local.provider.faults import Faults
from kube_ha.local.provider.ownership import StrangerError, own, refuse
from kube_ha.local.provider.processes import descendants
from kube_ha.local.provider.view import MachineView
from kube_ha.offline.rehearsal.project import rehearsable
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.progress import complain, print_table, step

REASONS = (EngineError, MissingToolError, RefusedError, CloudRefusalError, UnreachableError, StrangerError)
"""Why nothing is measured."""
SAMPLES = 5
SAMPLE_SECONDS = 6.0
SHOWN = 12


def main(arguments: Sequence[str]) -> int:
    """Measure and print; the exit status."""
    parser = argparse.ArgumentParser(prog="python -m kube_ha.bench", description=__doc__)
    parser.add_argument("--stack", default="local", help="a file stacks/Pulumi.<stack>.yaml; default: %(default)s")
    parser.add_argument("--runs", type=count, default=3, help="how often each thing is measured; default: %(default)s")
    options = parser.parse_args(arguments)
    try:
        if options.stack in rehearsable():
            rows = cloud_program.measured(options.stack, options.runs)
        else:
            refuse(root(), options.stack, own())
            rows = measured(Engine(options.stack, environment.REPOSITORY), Faults(options.stack), options.runs)
    except REASONS as error:
        complain(error)
        return 1
    print_table(("", "min", "median", "max", "runs"), rows, log_width=None)
    return 0


def count(text: str) -> int:
    """A number of runs.

    Raises:
        ArgumentTypeError: it is none, or less than one.
    """
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"got {text!r}; a number from 1 on is needed")
    return int(text)


def processes(views: Sequence[MachineView]) -> list[int]:
    """Pids of all processes of the machines."""
    return [pid for view in views if view.init_pid for pid in [view.init_pid, *descendants(view.init_pid)]]


def measured(engine: Engine, faults: Faults, runs: int) -> list[spread.Row]:
    """The rows of the table. Memory first: what was just replaced has used less."""
    with step("memory and processors"):
        views = replacement.wait(faults.machines, replacement.whole)
        listed = (processes(views) for _ in range(SAMPLES))
        used = [(usage.by_name(usage.memory, pids), usage.sample(pids, SAMPLE_SECONDS)) for pids in listed]
    kept, spent = zip(*used, strict=True)
    rows = [
        *spread.rows_by_name("memory", kept, SHOWN, "MiB", usage.KIB_PER_MIB),
        *spread.rows_by_name("of a processor", spent, SHOWN, "%", usage.THOUSANDTHS / 100),
    ]
    with step("pulumi preview"):
        resources, own, bare = program.measure(engine, runs)
    rows.append(spread.row(f"pulumi preview, {resources} resources", own, "s"))
    rows.append(spread.row(f"pulumi preview, bare program with {resources}", bare, "s"))
    with step("replacing control plane nodes"):
        rows.append(spread.row("control plane node killed until ready again", replacement.measure(faults, runs), "s"))
    return rows


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
