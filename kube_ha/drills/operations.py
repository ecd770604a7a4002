"""Implements the `kube-ha` drill commands. Each function that runs drills exits with the command's status."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NoReturn

from rich.console import Console
from rich.markup import escape

from kube_ha.drills import control
from kube_ha.drills import fault as faults
from kube_ha.drills.alteration import KUBEADM_REFERENCE
from kube_ha.drills.clients import load
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.clouds.location import ClusterLocation, resolve_location
from kube_ha.drills.cluster import UnhealthyError, scenario
from kube_ha.drills.drill import recompute
from kube_ha.drills.drill_session import DrillSession, drill_session
from kube_ha.drills.errors import DrillError
from kube_ha.drills.reports import comparison, markdown, pages
from kube_ha.drills.reports.table import table
from kube_ha.drills.results import fired_alerts, store
from kube_ha.drills.results.judge import Verdict
from kube_ha.drills.results.store import StoreError
from kube_ha.drills.results.summary import rollout_lines, summarize, tenant_lines
from kube_ha.drills.results.thresholds import slo_limits
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.toolchain.progress import print_json

WIDTH: Final = 200
"""Table width in columns when the output is not a terminal."""
console = Console(highlight=False, width=None if sys.stdout.isatty() else WIDTH)

EXPECTED_ERRORS: Final = (DrillError, InjectionError, UnhealthyError, ApiError)
"""Errors that stop the drills and are reported without a traceback."""
EXIT_INCONCLUSIVE: Final = 2
"""Exit code when no drill ran or the result is inconclusive."""
DEFAULT_REFERENCE_FAULTS: Final = (
    "master-kill", "leader-kill", "balancer-kill", "master-cut", "leader-cut", "balancer-silent", "zone-cut",
)  # fmt: skip
"""Names of the default faults for comparing kube-ha with kubeadm's HA setup.

Each fault kills or disconnects one target: a control plane node, the etcd leader, a load balancer or a zone.
"""


def list_faults(*, as_json: bool = False) -> None:
    if as_json:
        catalogues = {"faults": faults.load(), "controls": control.load()}
        print_json(
            {kind: {name: entry.title for name, entry in entries.items()} for kind, entries in catalogues.items()}
        )
        return
    for fault in faults.load().values():
        console.print(f"[bold]{fault.name:26}[/] {fault.title}", soft_wrap=True)
    for negative_control in control.load().values():
        console.print(f"[bold]{negative_control.name:26}[/] [dim]control:[/] {negative_control.title}", soft_wrap=True)


def run(
    *,
    kubeconfig: Path,
    stack: str = "local",
    fault: tuple[str, ...] = (),
    repeat: int = 1,
    load_file: Path | None = None,
    times: int = 1,
    pace: int = 1,
    output: Path | None = None,
    inventory: Path | None = None,
    harm: str | None = None,
    place: ClusterLocation | None = None,
) -> NoReturn:
    output_dir, stopped, incomplete = output or _default_output_dir(), True, list[str]()
    with _report_errors(output_dir):
        selected = faults.select_faults(fault, faults.load())
        declaration = load.scale(load.load(load_file), times) if load_file else None
        place = place or resolve_location(stack, inventory, harm)
        with drill_session(kubeconfig, place, declaration, _log, pace) as session:
            if fault:
                session.require_supported(selected)
            incomplete = session.repeat(selected, repeat, output_dir)
        stopped = False
    exit_code = _write_reports(output_dir)
    if incomplete:
        console.print(
            f"[red]these faults have fewer than {repeat} valid runs, because runs were aborted or inconclusive:"
            f" {', '.join(incomplete)}"
        )
    sys.exit(exit_code or (EXIT_INCONCLUSIVE if stopped or incomplete else 0))


def controls(
    *, kubeconfig: Path, stack: str = "local", name: str | None = None,
    output: Path | None = None,
) -> NoReturn:  # fmt: skip
    output_dir, undetected, stopped = output or _default_output_dir(), [], True
    with _report_errors(output_dir):
        declared = control.load()
        if name and name not in declared:
            raise DrillError(
                f"there is no negative control (a test that misconfigures the cluster on purpose) named {name!r}."
                f" Choose one of: {', '.join(declared)}."
            )
        with drill_session(kubeconfig, ClusterLocation(stack), None, _log) as session:
            limit = slo_limits(scenario(session.cluster.machines))
            for declared_control in [declared[name]] if name else declared.values():
                for fault in session.supported_faults([declared_control.fault]):
                    console.print(f"[bold]{declared_control.name}[/]: {declared_control.title}")
                    result = session.run(
                        fault,
                        store.next_run_directory(output_dir, declared_control.name),
                        alteration=declared_control.alteration,
                    )
                    session.alterer.undo()
                    summary = summarize(fault, [result.run], limit)
                    problem = control.detection_failure(declared_control, result.run, summary.verdict)
                    undetected += [problem] if problem else []
                    measured = control.measure(result.run, declared_control.found.what)
                    message = (
                        problem
                        or f"test '{declared_control.name}' misconfigured the cluster on purpose, and the drill"
                        f" detected the problem. The measurement '{declared_control.found.what}' was"
                        f" {measured:.1f}, and the drill's verdict is '{summary.verdict}'"
                    )
                    console.print(f"[{'red' if problem else 'green'}]{escape(message)}", soft_wrap=True)
        stopped = False
    sys.exit(1 if undetected else EXIT_INCONCLUSIVE if stopped else 0)


def reference(
    *, kubeconfig: Path, stack: str = "local", fault: tuple[str, ...] = (), repeat: int = 3, output: Path | None = None
) -> NoReturn:
    output_dir = output or _default_output_dir()
    selected, stopped = [], True
    with _report_errors(output_dir):
        selected = faults.select_faults(fault or DEFAULT_REFERENCE_FAULTS, faults.load())
        with drill_session(kubeconfig, ClusterLocation(stack), None, _log) as session:
            for number in range(1, repeat + 1):
                # Alternate the order in each round, so that after-effects do not always hit the same configuration.
                for kind in ("ours", "usual") if number % 2 else ("usual", "ours"):
                    _run_round(session, kind, selected, number, output_dir)
        stopped = False
    results = [store.load(output_dir / kind) for kind in ("ours", "usual")]
    console.print(comparison.table(list(comparison.compare(selected, *results))))
    for label, stored in zip(("kube-ha", "kubeadm"), results, strict=True):
        for name, runs in stored.items():
            for tenant in filter(None, (result.run.tenant for result in runs)):
                console.print(f"{name}, {label}: {tenant.describe()}", soft_wrap=True, markup=False)
    sys.exit(EXIT_INCONCLUSIVE if stopped else 0)


def report_again(folder: Path) -> NoReturn:
    exit_code = EXIT_INCONCLUSIVE
    with _report_errors(folder):
        finished = [stored for runs in store.load(folder).values() for stored in runs]
        if not finished:
            raise StoreError(f"no finished drill found in {folder}. Pass the output directory of `kube-ha drill`")
        for result in finished:
            store.save(recompute(result))
        exit_code = _write_reports(folder)
    sys.exit(exit_code)


def kube_burner(load_file: Path, folder: Path, *, seconds: float = 120) -> None:
    with _report_errors(folder):
        files = load.kube_burner(load.load(load_file), seconds)
        folder.mkdir(parents=True, exist_ok=True)
        for name, content in files.items():
            (folder / name).write_text(content, encoding="utf-8")
            console.print(folder / name)


def _run_round(session: DrillSession, kind: str, selected: list[faults.Fault], number: int, output_dir: Path) -> None:
    for fault in session.supported_faults(selected):
        console.print(f"[bold]{fault.name}[/] {number}, {kind}: {fault.title}")
        session.replace_backed_off_nodes()
        alteration = KUBEADM_REFERENCE if kind == "usual" else None
        session.run(fault, store.next_run_directory(output_dir / kind, fault.name), alteration=alteration)
    session.alterer.undo()


def _default_output_dir() -> Path:
    return Path(".state/drills") / datetime.now(UTC).strftime("%Y%m%d-%H%M%S")


@contextmanager
def _report_errors(output_dir: Path) -> Iterator[None]:
    """Catch Ctrl-C and expected drill errors in the `with` block, and print them without a traceback.

    A failure to store or read results always exits the process. Any other error exits only if `output_dir` has no
    finished runs to report.
    """
    try:
        yield
        return
    except KeyboardInterrupt:
        console.print("[red]interrupted by Ctrl-C. All faults are reverted, and finished runs are kept.")
    except StoreError as error:
        console.print(f"[red]{escape(str(error))}", soft_wrap=True)
        sys.exit(EXIT_INCONCLUSIVE)
    except EXPECTED_ERRORS as error:
        console.print(f"[red]{escape(str(error))}", soft_wrap=True)
    if not any(output_dir.rglob(store.RUN_FILE)):
        sys.exit(EXIT_INCONCLUSIVE)


def _write_reports(output_dir: Path) -> int:
    """Print the drill results in `output_dir`, write the HTML and Markdown reports, and return the exit code.

    Only runs with the same stack, configuration and load as the newest run are included.
    """
    declared, results = faults.load(), store.comparable(store.load(output_dir))
    if not results:
        console.print("[red]no drill was run.")
        return EXIT_INCONCLUSIVE
    newest = max((runs[-1] for runs in results.values()), key=lambda stored: stored.at)
    limit = slo_limits(newest.scenario)
    summaries = [summarize(declared[name], [stored.run for stored in runs], limit) for name, runs in results.items()]
    page = output_dir / "report.html"
    page.write_text(pages.page(results, summaries, newest.conditions.stack, newest.scenario, limit), encoding="utf-8")
    (output_dir / "report.md").write_text(markdown.page(summaries), encoding="utf-8")
    console.print(table(summaries, console.width))
    for line in (*rollout_lines(summaries), *tenant_lines(summaries)):
        console.print(line, soft_wrap=True, markup=False)
    for summary in summaries:
        for finding in summary.findings:
            console.print(f"{summary.fault.name}: {finding.verdict}: {finding.text}", soft_wrap=True, markup=False)
    for name, runs in results.items():
        for text in fired_alerts.format_alerts(
            [fired_alerts.alert_delays(stored.run.marks[0].at, stored.trace.alerts) for stored in runs]
        ):
            console.print(f"{name}: alert {text}", soft_wrap=True, markup=False)
    console.print(f"report: {page} (Markdown version: report.md in the same directory)", soft_wrap=True)
    verdicts = {summary.verdict for summary in summaries}
    return 1 if Verdict.FAILED in verdicts else EXIT_INCONCLUSIVE if Verdict.VOID in verdicts or not verdicts else 0


def _log(message: str) -> None:
    console.print(f"  [dim]{datetime.now(UTC):%H:%M:%S}[/] {escape(message)}", soft_wrap=True)
