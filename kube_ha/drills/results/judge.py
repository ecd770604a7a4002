"""Evaluate drill runs against the SLOs and against stricter targets.

Violating an SLO fails a run. Missing a target is only reported.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from statistics import median

from kube_ha.drills.clients.record import APPLICATION, ENDPOINT, Connection, Operation
from kube_ha.drills.fault import Fault, Heal, Inject, Roll
from kube_ha.drills.results.journal import Durability
from kube_ha.drills.results.latency import SLO_SECONDS, WINDOW_SECONDS, Latency
from kube_ha.drills.results.outage import Mark, MarkKind, StreamResult, Window, achieved_rates
from kube_ha.drills.results.server_latency import BUCKET_SECONDS, Served, merge_runs
from kube_ha.drills.results.tenant_result import TenantResult
from kube_ha.drills.results.thresholds import (
    MAX_CPU_UTILIZATION,
    MAX_LATE_SECONDS,
    MIN_ACHIEVED,
    MIN_BASELINE_SECONDS,
    MIN_REQUESTS_FOR_P99,
    TARGETS,
    SloLimits,
    Target,
)


class Verdict(StrEnum):
    """The result of a drill, ordered from best to worst."""

    PASSED = "passed"
    MISSED = "missed a target"
    """All SLOs were met, but a stricter target was missed."""
    VOID = "void"
    """The run is inconclusive, because a problem already existed before the fault was injected.

    The host was too busy, too many requests failed, or requests were measured for too short a time.
    """
    FAILED = "failed"


@dataclass(frozen=True)
class Finding:
    """A reason why a drill did not pass."""

    verdict: Verdict
    text: str


@dataclass(frozen=True)
class Run:
    """The measurements and final checks of one run of a fault."""

    targets: tuple[str, ...]
    """The machines or zones that faults were injected into, in the order of injection."""
    marks: tuple[Mark, ...]
    baseline_seconds: float
    felt: tuple[StreamResult, ...]
    latency: Mapping[str, Latency]
    """Maps each request type (create, write or read) to its latency through the API endpoint."""
    durability: Durability
    broken_registers: tuple[str, ...]
    """Names of the test ConfigMaps whose reads and writes were not linearizable."""
    redundancy_seconds: float | None
    """Seconds until the whole control plane was healthy again, or None if it did not recover in time.

    The time starts when the drill last injected or reverted a fault.
    """
    missing: tuple[str, ...]
    """Health problems of the control plane that remained at the end of the drill."""
    load_share: float | None
    """Fraction of the background load's requests that succeeded before the fault, or None without background load."""
    probe_late: float
    """Longest time in seconds by which a test request was sent later than scheduled."""
    taken: float = 0.0
    """CPU utilization of the whole host before the fault, from 0 to 1."""
    load_qps: int = 0
    """Requests per second of the background load."""
    served: tuple[Served, ...] = ()
    """Requests that the API servers handled during the drill, by verb."""
    rollout_problems: tuple[str, ...] = ()
    """Ways in which the rollout of a changed flag went wrong."""
    tenant: TenantResult | None = None

    def windows(self, via: str, connection: str, operation: str) -> tuple[Window, ...]:
        """Return the request statistics of one test client, with one item per period of the drill.

        A new period starts whenever a fault is injected or reverted.
        """
        return next(result.windows for result in self.felt if result.stream == f"{via}/{connection}/{operation}")

    def windows_after(self, index: int, via: str, *connections: str) -> list[Window]:
        """Return the request statistics of selected test clients for one period of the drill.

        A new period starts whenever a fault is injected or reverted. `index` is the period's number. `via` selects
        clients by destination, and `connections` selects them by connection type.
        """
        prefixes = tuple(f"{via}/{connection}" for connection in connections)
        return [result.windows[index] for result in self.felt if result.stream.startswith(prefixes)]


def common_label(runs: Sequence[Run], index: int) -> str:
    """Return the leading words that one event's label has in common across all runs.

    For example, "kill master-0" and "kill master-1" give "kill". An event injects or reverts a fault, and `index` is
    its position in the run.
    """
    words = []
    for variants in zip(*(run.marks[index].label.split() for run in runs), strict=False):
        if len(set(variants)) > 1:
            break
        words.append(variants[0])
    return " ".join(words)


def worst_verdict(findings: Sequence[Finding]) -> Verdict:
    return max((finding.verdict for finding in findings), key=list(Verdict).index, default=Verdict.PASSED)


def judge(fault: Fault, runs: Sequence[Run], floor: SloLimits | None) -> list[Finding]:
    findings: list[Finding] = []
    for number, run in enumerate(runs, 1):
        findings += [
            Finding(finding.verdict, f"run {number}: {finding.text}") for finding in _check_run(fault, run, floor)
        ]
    conclusive = [run for run in runs if not is_inconclusive(run)]
    if fault.clients == APPLICATION and conclusive:
        findings += _check_targets(fault, conclusive)
    elif floor and not fault.outage and not fault.overload and conclusive:
        findings += _check_targets(fault, conclusive)
        findings += _check_drill_latency(conclusive)
        findings += _check_server_latency(conclusive)
    return findings


def _check_run(fault: Fault, run: Run, floor: SloLimits | None) -> Iterator[Finding]:
    problems = list(inconclusive_findings(run))
    yield from problems
    for member, names in run.durability.lost.items():
        yield Finding(
            Verdict.FAILED,
            f"data was lost: {len(names)} acknowledged writes are missing from {member}. The first missing"
            f" ConfigMap is {names[0]}",
        )
    if len(set(run.durability.hashes.values())) > 1:
        yield Finding(
            Verdict.FAILED,
            "etcd members have different data at the same revision. Their hashes (HashKV) are"
            f" {dict(run.durability.hashes)}",
        )
    for register in run.broken_registers:
        yield Finding(Verdict.FAILED, f"the reads and writes of the test ConfigMap {register} are not linearizable")
    for problem in run.missing:
        yield Finding(Verdict.FAILED, f"the control plane did not fully recover: {problem}")
    yield from (Finding(Verdict.FAILED, problem) for problem in run.rollout_problems)
    if run.tenant:
        yield from (Finding(Verdict.FAILED, problem) for problem in run.tenant.failures())
        return
    # Skip the outage limits if requests already failed before the fault. Lost writes always count.
    if floor and not fault.outage and fault.clients == ENDPOINT and not problems:
        yield from _check_slos(run, floor)


def is_inconclusive(run: Run) -> bool:
    return any(inconclusive_findings(run))


def inconclusive_findings(run: Run) -> Iterator[Finding]:
    if run.tenant:
        return  # The load saturates the host on purpose, and the bystander's requests decide.
    if run.baseline_seconds < MIN_BASELINE_SECONDS:
        yield Finding(
            Verdict.VOID,
            f"requests were measured for only {run.baseline_seconds:.1f} s before the fault, but a valid run"
            f" needs at least {MIN_BASELINE_SECONDS} s",
        )
    if run.probe_late > MAX_LATE_SECONDS:
        yield Finding(
            Verdict.VOID,
            "the host is too busy for a valid measurement. Test requests were sent up to"
            f" {run.probe_late:.2f} s late, and the limit is {MAX_LATE_SECONDS} s. Use --pace 3 to send fewer"
            " requests",
        )
    if run.taken > MAX_CPU_UTILIZATION:
        yield Finding(
            Verdict.VOID,
            f"the host is too busy for a valid measurement. Its CPU utilization was {run.taken:.0%} before"
            f" the fault, and the limit is {MAX_CPU_UTILIZATION:.0%}. Use --pace 3 to send fewer requests",
        )
    shares: Mapping[str, float | None] = {**achieved_rates(run.felt), "load": run.load_share}
    for name, share in shares.items():
        if share is not None and share < MIN_ACHIEVED:
            yield Finding(
                Verdict.VOID,
                f"the run is inconclusive, because only {share:.0%} of the requests from the test client"
                f" '{name}' succeeded before the fault. A valid run needs at least {MIN_ACHIEVED:.0%}",
            )


def _check_slos(run: Run, floor: SloLimits) -> Iterator[Finding]:
    for result in run.felt:
        if not result.stream.startswith(f"{ENDPOINT}/"):
            continue
        for mark, window in zip(run.marks, result.windows, strict=True):
            for metric, seconds in (
                ("the longest gap between successful requests", window.longest_gap),
                ("the time until the last failed request", window.last_failure),
            ):
                if seconds > floor.failover_seconds:
                    limit = floor.failover_seconds
                    yield Finding(
                        Verdict.FAILED,
                        f"after the drill step '{mark.label}', {metric} was {seconds:.1f} s for the test"
                        f" client '{result.stream}'. The SLO allows {limit} s",
                    )
    yield from _check_latency_slo(run)


def _check_latency_slo(run: Run) -> Iterator[Finding]:
    """Yield a failure for each request type whose p99 latency over five minutes violates the SLO."""
    slo_text = f"{SLO_SECONDS * 1000:.0f} ms"
    for operation, latency in run.latency.items():
        if latency.budget_used > 1:
            window = (
                f"{latency.slow} requests were too slow or failed, but the SLO allows only"
                f" {latency.allowed:.0f} such requests in {WINDOW_SECONDS:g} s"
            )
            yield Finding(Verdict.FAILED, f"p99 {operation} latency is over the SLO of {slo_text}: {window}")


def _check_drill_latency(runs: Sequence[Run]) -> Iterator[Finding]:
    """Yield a finding for each request type whose p99 latency after the fault is too high.

    The limit is the same as in the SLO, but the finding does not fail the run. The SLO applies to five minutes, and a
    drill is shorter.
    """
    for operation in Operation:
        p99s = [run.latency[operation].p99 for run in runs if operation in run.latency]
        over = sum(seconds > SLO_SECONDS for seconds in p99s)
        if over:
            text = (
                f"p99 {operation} latency from the fault to the end of the drill was too high in {over} of"
                f" {len(p99s)} runs"
            )
            worst_text = f"The worst run had {max(p99s) * 1000:.0f} ms"
            yield Finding(Verdict.MISSED, f"{text}. {worst_text}, and the target is {SLO_SECONDS * 1000:.0f} ms")


def mark_targets(fault: Fault, marks: int) -> list[Target]:
    """Return the outage limits for each event of a drill run. An event injects or reverts a fault.

    `marks` is the number of events. The limits come from the drill step's `expect` field, or else from the defaults. A
    step that replaces machines one at a time has one event per machine.
    """
    marked_steps = [step for step in fault.steps if isinstance(step, Inject | Heal)]
    kinds = [MarkKind.HEAL if isinstance(step, Heal) else MarkKind.FAULT for step in marked_steps]
    step_targets = [step.expect or TARGETS[kind] for step, kind in zip(marked_steps, kinds, strict=True)]
    machines = marks - len(marked_steps) + 1
    times = [machines if isinstance(step, Roll) else 1 for step in marked_steps]
    return [target for target, number in zip(step_targets, times, strict=True) for _ in range(number)]


def _check_targets(fault: Fault, runs: Sequence[Run]) -> Iterator[Finding]:
    for index, target in enumerate(mark_targets(fault, len(runs[0].marks))):
        mark_label = common_label(runs, index)
        last = [
            max(window.last_failure for window in run.windows_after(index, fault.clients, Connection.NEW))
            for run in runs
        ]
        # Only new and kept connections count here. Both have a 1 s timeout.
        windows = [run.windows_after(index, fault.clients, Connection.NEW, Connection.KEPT) for run in runs]
        consecutive = max(window.in_a_row for measured in windows for window in measured)
        failed = max(sum(window.failed for window in measured) for measured in windows)
        seconds = max(run.marks[index].done - run.marks[index].at for run in runs)
        for metric, measured, limit in (
            ("the step's duration in seconds", seconds, target.seconds),
            (
                "the median outage for new connections (seconds until the last failed request)",
                median(last),
                target.last_failure_median,
            ),
            (
                "the longest outage for new connections (seconds until the last failed request)",
                max(last),
                target.last_failure_max,
            ),
            ("the number of failed requests", failed, target.failed),
            ("the number of consecutive failed requests", consecutive, target.in_a_row),
        ):
            if limit is not None and measured > limit:
                yield Finding(
                    Verdict.MISSED,
                    f"after the drill step '{mark_label}', {metric} was {round(measured, 2)}. The target is"
                    f" at most {limit}",
                )


def _check_server_latency(runs: Sequence[Run]) -> Iterator[Finding]:
    for served in merge_runs(run.served for run in runs):
        if served.requests >= MIN_REQUESTS_FOR_P99 and served.share < 0.99:
            share = f"{served.share:.1%} of {served.requests} {served.verb}"
            yield Finding(
                Verdict.MISSED,
                f"API servers completed only {share} requests within {BUCKET_SECONDS:g} s. The target is 99%",
            )
