"""Benchmark a stack. A local stack must be running. For a cloud stack, only the Pulumi program is measured, with mock
providers.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.drills.errors import DrillError
from kube_ha.local.clients.client import CloudRefusalError, UnreachableError, root
from kube_ha.local.clients.faults import Faults
from kube_ha.local.cloud.ownership import OwnershipError, check_ownership, current_backend
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.commands import CommandError
from kube_ha.local.linux.processes import descendants
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.progress import print_error, print_table, step
from kube_ha.toolchain.tools.install_method import InstallMethodError
from tests.bench import cloud_program, program, replacement, scale, side_by_side, spread, usage
from tests.emulation.runs.project import cloud_stack_names

EXPECTED_ERRORS = (
    ApiError,
    CommandError,
    DrillError,
    InstallMethodError,
    EngineError,
    MissingToolError,
    RefusedError,
    CloudRefusalError,
    UnreachableError,
    OwnershipError,
)
"""Errors that are reported without a traceback."""
SAMPLES = 5
SAMPLE_SECONDS = 6.0
TOP_PROCESSES = 12


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    parser.add_argument(
        "--stack", default="local", help="stack name, as in stacks/Pulumi.<stack>.yaml (default: %(default)s)"
    )
    parser.add_argument(
        "--runs", type=positive_int, default=3, help="number of runs per measurement (default: %(default)s)"
    )
    parser.add_argument(
        "--nodes", type=positive_int, action="append", help="measure a local stack with this many simulated nodes"
    )
    parser.add_argument("--against", help="commit to compare this checkout with")
    parser.add_argument("--row", action="append", default=[], help="row to measure, or all")
    parser.add_argument("--fault", action="append", default=[], help="drill to run")
    parser.add_argument("--pace", type=positive_int, default=1, help="divisor of the drills' request rate")
    parser.add_argument("--output", type=Path, help="directory for samples and logs")
    options = parser.parse_args(arguments)
    try:
        if options.against or options.row or options.fault:
            return side_by_side.run(
                against=options.against, names=options.row, faults=options.fault, runs=options.runs,
                pace=options.pace, output=options.output,
            )  # fmt: skip
        if options.nodes:
            if options.stack in cloud_stack_names():
                raise RefusedError(f"--nodes needs a local stack, but {options.stack} is a cloud stack")
            check_ownership(root(), options.stack, current_backend())
            rows = scale.measure(
                Engine(options.stack, environment.REPOSITORY), sorted(set(options.nodes)), options.runs
            )
        elif options.stack in cloud_stack_names():
            rows = cloud_program.measure_cloud_stack(options.stack, options.runs)
        else:
            check_ownership(root(), options.stack, current_backend())
            rows = measure_local_stack(
                Engine(options.stack, environment.REPOSITORY), Faults(options.stack), options.runs
            )
    except EXPECTED_ERRORS as error:
        print_error(error)
        return 1
    print_table(("", "min", "median", "max", "runs"), rows, log_width=None)
    return 0


def positive_int(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected a positive integer, got {text!r}")
    return int(text)


def machine_pids(views: Sequence[MachineView]) -> list[int]:
    return [pid for view in views if view.init_pid for pid in [view.init_pid, *descendants(view.init_pid)]]


def measure_local_stack(engine: Engine, faults: Faults, runs: int) -> list[spread.Row]:
    """Benchmark a running local stack, and return the rows of the result table.

    Memory is measured before the machine replacement test, because new machines use less memory.
    """
    with step("memory and CPU"):
        views = replacement.wait_for_machines(faults.machines, replacement.all_ready)
        pid_lists = (machine_pids(views) for _ in range(SAMPLES))
        samples = [(usage.by_name(usage.memory, pids), usage.sample_cpu(pids, SAMPLE_SECONDS)) for pids in pid_lists]
    memory_samples, cpu_samples = zip(*samples, strict=True)
    rows = [
        *spread.rows_by_name("memory", memory_samples, TOP_PROCESSES, "MiB", usage.KIB_PER_MIB),
        *spread.rows_by_name("CPU", cpu_samples, TOP_PROCESSES, "%", usage.MILLICORES_PER_CORE / 100),
    ]
    with step("pulumi preview"):
        resources, stack_seconds, baseline_seconds = program.measure(engine, runs)
    rows.append(spread.row(f"pulumi preview, {resources} resources", stack_seconds, "s"))
    rows.append(spread.row(f"pulumi preview, baseline program with {resources} resources", baseline_seconds, "s"))
    with step("replacing control plane nodes"):
        rows.append(spread.row("time to replace a killed control plane node", replacement.measure(faults, runs), "s"))
    return rows


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
