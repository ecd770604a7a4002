"""Render drill results as Markdown: the results table, followed by violated SLOs and missed targets."""

from collections.abc import Iterator, Sequence
from typing import Final

from kube_ha.drills.clients.record import Operation
from kube_ha.drills.results.judge import Verdict
from kube_ha.drills.results.outage import MarkKind
from kube_ha.drills.results.summary import Row, Spread, Summary, format_run_count, rollout_lines, tenant_lines

COLUMNS: Final = (
    "fault",
    "runs",
    "last failed new request",
    "after healing",
    "longest write gap",
    "failed: new / kept / patient, %",
    "p99: create / write / read, ms",
    "latency budget used",
    "full redundancy: median / worst",
    "lost",
)
EMPTY_CELL: Final = "\N{EN DASH}"


def page(summaries: Sequence[Summary]) -> str:
    """Return the drill results as a Markdown table, followed by totals.

    Durations are shown as min / median / max seconds. The p99 latency is from the worst run.
    """
    lines = [_line(COLUMNS), "|---" * len(COLUMNS) + "|"]
    for summary in summaries:
        for number, (fault, heal) in enumerate(fault_heal_pairs(summary.rows)):
            name = summary.fault.title if number == 0 else f"… {fault.label}"
            runs, *run_cells = _run_cells(summary) if number == 0 else [""] * 5
            outage_cells = (
                _seconds(fault.last_failure),
                _heal_cell(heal, summary),
                _seconds(fault.longest_gap),
                _failed(fault),
            )
            lines.append(_line((name, runs, *outage_cells, *run_cells)))
    return "\n".join([*lines, "", *_summary_lines(summaries)]) + "\n"


def fault_heal_pairs(rows: Sequence[Row]) -> Iterator[tuple[Row, Row | None]]:
    """Yield pairs of result rows: the row for injecting a fault, and the row for reverting that fault.

    The second item is None if the injection is not directly followed by a revert.
    """
    for number, row in enumerate(rows):
        if row.kind is MarkKind.FAULT:
            following = rows[number + 1] if number + 1 < len(rows) else None
            yield row, following if following and following.kind is MarkKind.HEAL else None


def _line(cells: Sequence[str]) -> str:
    return "| " + " | ".join(cell.replace("|", "/") for cell in cells) + " |"


def _seconds(spread: Spread) -> str:
    values = (spread.low,) if spread.low == spread.high else (spread.low, spread.middle, spread.high)
    return " / ".join(f"{value:.2f}" if value else "0" for value in values)


def _heal_cell(heal: Row | None, summary: Summary) -> str:
    """Return the table cell that describes request failures after a fault was reverted.

    The cell shows the number of runs with failures. It also shows the seconds from the revert to the last failure. Only
    requests on new connections count.
    """
    if heal is None:
        return EMPTY_CELL
    return (
        f"{heal.failing} of {summary.runs or summary.inconclusive}: {heal.last_failure.high:.2f}"
        if heal.failing
        else "0"
    )


def _failed(row: Row) -> str:
    return " / ".join(f"{share * 100:.1f}" for _, share in row.failed)


def _run_cells(summary: Summary) -> list[str]:
    """Return the table cells that summarize all runs of a fault.

    The cells are the run count, p99 latency, share of the allowed slow requests, recovery time and lost writes.
    """
    p99 = {operation: seconds.high for operation, seconds, _ in summary.latency}
    redundancy = summary.redundancy
    return [
        format_run_count(summary),
        " / ".join(f"{p99[operation] * 1000:.0f}" if operation in p99 else EMPTY_CELL for operation in Operation),
        f"{summary.used.middle * 100:.0f} / {summary.used.high * 100:.0f} %",
        f"{redundancy.middle:.1f} / {redundancy.high:.1f}" if redundancy else "never",
        f"{summary.lost} of {summary.acknowledged}",
    ]


def _summary_lines(summaries: Sequence[Summary]) -> Iterator[str]:
    runs, inconclusive = sum(summary.runs for summary in summaries), sum(summary.inconclusive for summary in summaries)
    lost, acknowledged = sum(summary.lost for summary in summaries), sum(summary.acknowledged for summary in summaries)
    yield f"{runs} valid runs, {inconclusive} inconclusive. {lost} of {acknowledged} acknowledged writes were lost."
    yield from (f"\n{line}" for line in (*rollout_lines(summaries), *tenant_lines(summaries)))
    for verdict, title in (
        (Verdict.FAILED, "Violated SLOs"),
        (Verdict.VOID, "Inconclusive runs"),
        (Verdict.MISSED, "Missed targets"),
    ):
        findings = [(summary.fault.name, finding.text) for summary in summaries for finding in summary.findings
                 if finding.verdict is verdict]  # fmt: skip
        yield f"\n{title}: {'' if findings else 'none'}"
        yield from (f"- {name}: {text}" for name, text in findings)
