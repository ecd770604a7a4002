"""Check that a register's history is linearizable, with the zone algorithm of Gibbons and Korach.

A register starts as `None`, and every write uses a unique value. A write with an unknown outcome may have taken effect
at any time after it was sent, or never. Because values are unique, each read identifies the write that it saw, and the
check needs only sorting (see "Testing Shared Memories"). A search over all orders, such as Wing and Gong's, takes
exponential time in the number of overlapping operations, and an outage makes hundreds of writes overlap.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf

from kube_ha.drills.record import APPLICATION, Operation, Outcome, Record


@dataclass(frozen=True, slots=True)
class Event:
    """An operation on one register that took effect at some moment between `start` and `end`."""

    start: float
    end: float
    """End time, or `inf` for a write with an unknown outcome. A write that never happens counts as happening last."""
    value: int | None
    write: bool


def histories(records: Iterable[Record]) -> Mapping[str, Sequence[Event]]:
    """Return each register's history: the acknowledged reads, and the writes that took effect or may have."""
    by_register: dict[str, list[Event]] = defaultdict(list)
    for record in records:
        if record.operation is Operation.CREATE or record.sent is None or record.via == APPLICATION:
            continue
        if record.acknowledged:
            event = Event(record.sent, record.end, record.value, record.operation is Operation.WRITE)
        elif record.operation is Operation.WRITE and record.outcome is not Outcome.REFUSED:
            event = Event(record.sent, inf, record.value, write=True)
        else:
            continue
        by_register[record.key].append(event)
    return by_register


@dataclass(frozen=True, slots=True)
class Zone:
    """The time bounds within which the register held one value, derived from the operations on that value."""

    first_end: float
    """Earliest end of an operation on the value. The value was written by this time."""
    last_start: float
    """Latest start of an operation on the value. The value was not yet overwritten at this time."""

    @property
    def forward(self) -> bool:
        """Whether the register held the value throughout the zone. Otherwise it held it at some moment in the zone."""
        return self.first_end < self.last_start


def is_linearizable(history: Iterable[Event]) -> bool:
    """Return whether some order of the operations respects real time and explains every read."""
    values: dict[int | None, list[Event]] = defaultdict(list)
    for event in history:
        values[event.value].append(event)
    values[None].append(Event(-inf, -inf, None, write=True))
    zones = []
    for events in values.values():
        writes = [event for event in events if event.write]
        reads = [event for event in events if not event.write]
        if not writes or any(read.end < writes[0].start for read in reads):
            return False
        zones.append(Zone(min(event.end for event in events), max(event.start for event in events)))
    return _compatible(zones)


def _compatible(zones: Iterable[Zone]) -> bool:
    """Return whether the zones never require the register to hold two values at once."""
    all_zones = list(zones)
    forward = sorted((zone for zone in all_zones if zone.forward), key=lambda zone: zone.first_end)
    if any(later.first_end < earlier.last_start for earlier, later in pairwise(forward)):
        return False
    begins = [zone.first_end for zone in forward]
    for zone in all_zones:
        before = bisect_left(begins, zone.last_start)
        # A backward zone needs one free moment, so it must not lie entirely inside a forward zone.
        if not zone.forward and before and zone.first_end < forward[before - 1].last_start:
            return False
    return True
