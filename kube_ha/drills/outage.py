"""Compute the client-visible outage from request records and fault times."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import groupby, pairwise
from math import ceil
from typing import Final

from kube_ha.drills.record import Record

IN_FLIGHT_SECONDS: Final = 1.0
"""Longest time that a request with a short timeout can be in flight."""


class MarkKind(StrEnum):
    FAULT = "fault"
    HEAL = "heal"


@dataclass(frozen=True)
class Mark:
    """The moment of a fault or a heal. Each mark starts a new measurement window."""

    at: float
    """Monotonic time just before the injection call. No effect of the fault can be earlier."""
    done: float
    """Monotonic time when the injection call returned."""
    kind: MarkKind
    label: str


@dataclass(frozen=True)
class Window:
    """The results of one stream between a mark and the next mark."""

    requests: int
    failed: int
    in_a_row: int
    """Largest number of consecutive failed requests. A client that retries once notices two or more."""
    longest_gap: float
    """Longest time in seconds between two acknowledgements. The gap may extend beyond the window."""
    last_failure: float
    """Seconds from the mark to the scheduled time of the last failed request, or 0 if none failed."""
    in_flight: float
    """Longest duration in seconds of a request that was in flight at the mark, or 0 if there was none."""
    in_flight_failed: int
    p50: float
    p99: float
    slowest: float
    """Maximum latency of acknowledged requests, or 0. All latencies are seconds from the scheduled send time."""

    @property
    def share_failed(self) -> float:
        return self.failed / self.requests if self.requests else 0.0


@dataclass(frozen=True)
class Baseline:
    """The results of one stream before the first mark."""

    intended_rate: float
    achieved_rate: float
    """Acknowledged requests per second."""
    p50: float
    p99: float


@dataclass(frozen=True)
class StreamResult:
    stream: str
    baseline: Baseline
    windows: tuple[Window, ...]
    """One window per mark, in order."""


def percentile(values: Sequence[float], share: float) -> float:
    """Return the nearest-rank percentile, which is always a measured value, or 0 if there are no values."""
    return sorted(values)[max(0, ceil(share * len(values)) - 1)] if values else 0.0


def longest_gap(acknowledged: Sequence[float], begin: float, end: float, horizon: float) -> float:
    """Return the longest time in seconds without an acknowledgement that overlaps [begin, end].

    `acknowledged` holds the sorted end times of acknowledged requests. A gap with no earlier acknowledgement starts at
    `begin`. A gap with no later acknowledgement lasts until `horizon`, the end of the records.
    """
    inside = acknowledged[bisect_right(acknowledged, begin) : bisect_left(acknowledged, end)]
    before = acknowledged[: bisect_right(acknowledged, begin)][-1:] or [begin]
    after = acknowledged[bisect_left(acknowledged, end) :][:1] or [max(end, horizon)]
    points = [*before, *inside, *after]
    return max(later - earlier for earlier, later in pairwise(points))


def stream_results(records: Iterable[Record], marks: Sequence[Mark], end: float) -> list[StreamResult]:
    """Return the results of each stream, sorted by name. The last window ends at `end`.

    Raises:
        ValueError: There are no marks, or the marks are out of order.
    """
    if not marks or any(later.at < earlier.at for earlier, later in pairwise(marks)):
        raise ValueError(f"expected one or more marks in chronological order, got {[mark.at for mark in marks]}")
    streams: dict[str, list[Record]] = defaultdict(list)
    for record in records:
        streams[record.stream].append(record)
    return [_stream(name, stream_records, marks, end) for name, stream_records in sorted(streams.items())]


def _stream(name: str, records: Sequence[Record], marks: Sequence[Mark], end: float) -> StreamResult:
    acknowledged = sorted(record.end for record in records if record.acknowledged)
    last = Mark(end, end, MarkKind.HEAL, "end")
    windows = tuple(_window(records, acknowledged, mark.at, after) for mark, after in pairwise([*marks, last]))
    return StreamResult(name, _baseline(records, marks[0].at), windows)


def _unaffected_by(record: Record, fault: float) -> bool:
    """Return whether a request's outcome is independent of a fault at time `fault`.

    A request in flight may have failed because of the fault, unless it is so old that it had already failed.
    """
    return record.end < fault or record.intended < fault - IN_FLIGHT_SECONDS


def _window(records: Sequence[Record], acknowledged: Sequence[float], begin: float, after: Mark) -> Window:
    end = after.at
    inside = [record for record in records if begin <= record.intended < end]
    if after.kind is MarkKind.FAULT:
        inside = [record for record in inside if _unaffected_by(record, end)]
    failures = [record.intended - begin for record in inside if not record.acknowledged]
    open_at_mark = [record for record in records if record.intended < begin <= record.end]
    latencies = _latencies(inside)
    return Window(
        requests=len(inside),
        failed=len(failures),
        in_a_row=_in_a_row(inside),
        longest_gap=longest_gap(acknowledged, begin, end, max((record.end for record in records), default=end)),
        last_failure=max(failures, default=0.0),
        in_flight=max((record.end - record.intended for record in open_at_mark), default=0.0),
        in_flight_failed=sum(not record.acknowledged for record in open_at_mark),
        p50=percentile(latencies, 0.5),
        p99=percentile(latencies, 0.99),
        slowest=max(latencies, default=0.0),
    )


def _in_a_row(records: Iterable[Record]) -> int:
    ordered = sorted(records, key=lambda record: record.intended)
    return max(
        (len(list(run)) for succeeded, run in groupby(ordered, lambda request: request.acknowledged) if not succeeded),
        default=0,
    )


def _baseline(records: Sequence[Record], until: float) -> Baseline:
    before = [request for request in records if _unaffected_by(request, until)]
    if not before:
        return Baseline(0.0, 0.0, 0.0, 0.0)
    seconds = until - min(record.intended for record in before)
    latencies = _latencies(before)
    return Baseline(
        len(before) / seconds, len(latencies) / seconds, percentile(latencies, 0.5), percentile(latencies, 0.99)
    )


def _latencies(records: Iterable[Record]) -> list[float]:
    return [record.end - record.intended for record in records if record.acknowledged]


def achieved_rates(results: Iterable[StreamResult]) -> Mapping[str, float]:
    """Return the fraction of its scheduled rate that each stream achieved before the first mark."""
    return {
        result.stream: result.baseline.achieved_rate / result.baseline.intended_rate
        if result.baseline.intended_rate
        else 0.0
        for result in results
    }
