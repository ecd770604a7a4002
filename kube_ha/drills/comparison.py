"""Compare the client-visible outages of kube-ha and the kubeadm reference setup under the same faults."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from rich.table import Table

from kube_ha.drills.drill import Drilled
from kube_ha.drills.fault import Fault
from kube_ha.drills.summary import Row, summarize

RESOLUTION: Final = 0.1
"""Seconds between two requests of a stream. Shorter outages are not measurable, so ratios use this as a minimum."""


@dataclass(frozen=True)
class Compared:
    """The results of both setups for one fault or heal event."""

    fault: str
    ours: Row
    usual: Row

    @property
    def last_failure(self) -> float:
        """Ratio of the median times to the last failed new request: reference setup to kube-ha."""
        return ratio(self.usual.last_failure.middle, self.ours.last_failure.middle)

    @property
    def longest_gap(self) -> float:
        """Ratio of the median longest write gaps: reference setup to kube-ha."""
        return ratio(self.usual.longest_gap.middle, self.ours.longest_gap.middle)


def ratio(usual: float, ours: float) -> float:
    """Return `reference / kube_ha` for two durations in seconds, each raised to at least `RESOLUTION`."""
    return max(usual, RESOLUTION) / max(ours, RESOLUTION)


def compare(
    faults: Sequence[Fault], ours: Mapping[str, Sequence[Drilled]], usual: Mapping[str, Sequence[Drilled]]
) -> Iterator[Compared]:
    """Yield a comparison for each event of the faults that ran on both setups."""
    for fault in faults:
        if fault.name in ours and fault.name in usual:
            rows = [
                summarize(fault, [stored.run for stored in results[fault.name]], None).rows for results in (ours, usual)
            ]
            for kube_ha_row, reference_row in zip(*rows, strict=True):
                yield Compared(fault.name, kube_ha_row, reference_row)


def table(compared: Sequence[Compared]) -> Table:
    result = Table(
        title="kube-ha (first line) and kubeadm reference (second line): seconds as min / median / p95 / max, ratios"
        " of medians"
    )
    for column in (
        "fault",
        "mark",
        "last failed new request",
        "ratio",
        "longest write gap",
        "ratio",
        "failed new requests",
    ):
        result.add_column(column, overflow="fold")
    for comparison in compared:
        result.add_row(
            comparison.fault,
            comparison.ours.label,
            f"{comparison.ours.last_failure}\n{comparison.usual.last_failure}",
            f"{comparison.last_failure:.1f}",
            f"{comparison.ours.longest_gap}\n{comparison.usual.longest_gap}",
            f"{comparison.longest_gap:.1f}",
            f"{dict(comparison.ours.failed)['new']:.1%}\n{dict(comparison.usual.failed)['new']:.1%}",
        )
    return result
