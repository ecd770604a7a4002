"""Aggregate the runs of a fault into the statistics that the reports and the terminal table show."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from statistics import median

from kube_ha.drills.clients.record import APPLICATION, Connection, Operation
from kube_ha.drills.fault import Configure, Fault, Roll
from kube_ha.drills.results.judge import Finding, Run, Verdict, common_label, is_inconclusive, judge, worst_verdict
from kube_ha.drills.results.outage import MarkKind, Window, percentile
from kube_ha.drills.results.server_latency import Served, merge_runs
from kube_ha.drills.results.tenant_result import TenantResult
from kube_ha.drills.results.thresholds import SloLimits


@dataclass(frozen=True)
class Spread:
    """Min, median, 95th percentile and max of a value over several runs."""

    low: float
    middle: float
    p95: float
    high: float

    def __str__(self) -> str:
        # "0.00" would look like a failure at the moment of the fault.
        if self.high == 0:
            return "none"
        if self.low == self.high:
            return f"{self.low:.2f}"
        return f"{self.low:.2f} / {self.middle:.2f} / {self.p95:.2f} / {self.high:.2f}"


def spread(values: Sequence[float]) -> Spread:
    return Spread(min(values), median(values), percentile(values, 0.95), max(values))


@dataclass(frozen=True)
class Client:
    """Outage statistics of one type of test client, over all runs. Times are in seconds.

    The statistics cover the period after one injection or revert of a fault.
    """

    connection: str
    operation: str
    failed: float
    """Fraction of the client's requests that failed, from 0 to 1."""
    in_a_row: int
    """Largest number of consecutive failed requests."""
    last_failure: Spread
    longest_gap: Spread
    """Longest time between acknowledged requests."""
    in_flight: Spread
    """Duration of the slowest request that was in flight when the fault was injected or reverted."""


@dataclass(frozen=True)
class Row:
    """One row of the results table: the outage after a fault was injected or reverted.

    The row combines all runs. Times are in seconds.
    """

    kind: MarkKind
    label: str
    last_failure: Spread
    """Seconds from the injection or revert of the fault to the last failed request on a new connection.

    The requests go to the API endpoint, or to the test application if the fault affects workers.
    """
    failing: int
    """Number of runs in which at least one request on a new connection failed."""
    longest_gap: Spread
    """Longest time in seconds between two successful writes on new connections.

    If the fault affects workers, responses from the test application are measured instead of writes.
    """
    failed: tuple[tuple[str, float], ...]
    """Pairs of a connection type and the fraction of its requests that failed, over all runs."""
    clients: tuple[Client, ...]


@dataclass(frozen=True)
class Summary:
    """The results of all runs of a fault."""

    fault: Fault
    runs: int
    """Number of conclusive runs. If there are any, the timing statistics use only these runs."""
    inconclusive: int
    verdict: Verdict
    findings: tuple[Finding, ...]
    rows: tuple[Row, ...]
    acknowledged: int
    lost: int
    latency: tuple[tuple[str, Spread, Spread], ...]
    """One tuple per request type: (name, p99 latency, budget used).

    The p99 latency is in seconds, measured from the fault onward. The budget used is the number of slow requests
    divided by the number that the SLO allows.
    """
    used: Spread
    """Number of slow requests divided by the number that the latency SLO allows. A value above 1 violates the SLO.

    For each run, only the worst request type (create, write or read) counts.
    """
    served: tuple[Served, ...]
    """Requests that the API servers handled in all runs, by verb."""
    redundancy: Spread | None
    """Seconds until the whole control plane was healthy again, or None if any run did not recover in time.

    The time starts when the drill last injected or reverted a fault.
    """
    rollout: Spread | None = None
    """Seconds that a whole roll took, or until a flag was applied everywhere or rolled back. None for other faults."""
    tenants: tuple[TenantResult, ...] = ()

    @property
    def p99(self) -> float:
        """p99 latency in seconds of the worst operation in the worst run."""
        return max((seconds.high for _, seconds, _ in self.latency), default=0.0)


def summarize(fault: Fault, runs: Sequence[Run], floor: SloLimits | None) -> Summary:
    findings = judge(fault, runs, floor)
    conclusive = [run for run in runs if not is_inconclusive(run)]
    measured_runs = conclusive or runs
    times = [run.redundancy_seconds for run in measured_runs if run.redundancy_seconds is not None]
    has_rollout = any(isinstance(step, Roll | Configure) for step in fault.steps)
    return Summary(
        fault=fault,
        runs=len(conclusive),
        inconclusive=len(runs) - len(conclusive),
        verdict=worst_verdict([item for item in findings if not (conclusive and item.verdict is Verdict.VOID)]),
        findings=tuple(sorted(findings, key=lambda item: list(Verdict).index(item.verdict), reverse=True)),
        rows=tuple(_row(measured_runs, index, fault.clients) for index in range(len(measured_runs[0].marks))),
        acknowledged=sum(run.durability.acknowledged for run in runs),
        lost=sum(len(set().union(*run.durability.lost.values())) for run in runs),
        latency=tuple(_latency(measured_runs)),
        used=spread([max((item.budget_used for item in run.latency.values()), default=0.0) for run in measured_runs]),
        served=merge_runs(run.served for run in measured_runs),
        redundancy=spread(times) if len(times) == len(measured_runs) else None,
        rollout=spread([run.marks[-1].done - run.marks[0].at for run in measured_runs]) if has_rollout else None,
        tenants=tuple(run.tenant for run in runs if run.tenant),
    )


def format_run_count(summary: Summary) -> str:
    return f"{summary.runs} and {summary.inconclusive} inconclusive" if summary.inconclusive else str(summary.runs)


def rollout_lines(summaries: Sequence[Summary]) -> list[str]:
    return [
        f"{summary.fault.name}: rollout time in seconds (min / median / p95 / max): {summary.rollout}"
        for summary in summaries
        if summary.rollout
    ]


def tenant_lines(summaries: Sequence[Summary]) -> list[str]:
    return [f"{summary.fault.name}: {result.describe()}" for summary in summaries for result in summary.tenants]


def _latency(runs: Sequence[Run]) -> Iterator[tuple[str, Spread, Spread]]:
    for operation in Operation:
        latencies = [run.latency[operation] for run in runs if operation in run.latency]
        if latencies:
            yield (
                operation,
                spread([latency.p99 for latency in latencies]),
                spread([latency.budget_used for latency in latencies]),
            )


def _row(runs: Sequence[Run], index: int, via: str) -> Row:
    last = [max(window.last_failure for window in run.windows_after(index, via, Connection.NEW)) for run in runs]
    # Application clients only send reads.
    gaps = [
        run.windows(via, Connection.NEW, Operation.READ if via == APPLICATION else Operation.CREATE) for run in runs
    ]
    return Row(
        kind=runs[0].marks[index].kind,
        label=common_label(runs, index),
        last_failure=spread(last),
        failing=sum(seconds > 0 for seconds in last),
        longest_gap=spread([windows[index].longest_gap for windows in gaps]),
        failed=tuple(
            (kind, _share(client_windows))
            for kind in Connection
            if (client_windows := _windows(runs, index, via, kind))
        ),
        clients=tuple(_clients(runs, index, via)),
    )


def _clients(runs: Sequence[Run], index: int, via: str) -> Iterator[Client]:
    for kind, operation in product(Connection, Operation):
        if windows := _windows(runs, index, via, f"{kind}/{operation}"):
            yield Client(
                connection=kind,
                operation=operation,
                failed=_share(windows),
                in_a_row=max(window.in_a_row for window in windows),
                last_failure=spread([window.last_failure for window in windows]),
                longest_gap=spread([window.longest_gap for window in windows]),
                in_flight=spread([window.in_flight for window in windows]),
            )


def _windows(runs: Sequence[Run], index: int, via: str, clients: str) -> list[Window]:
    return [window for run in runs for window in run.windows_after(index, via, clients)]


def _share(windows: Sequence[Window]) -> float:
    requests = sum(window.requests for window in windows)
    return sum(window.failed for window in windows) / requests if requests else 0.0
