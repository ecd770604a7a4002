"""Check that the reads and writes of a register are linearizable. A register is a ConfigMap that holds one value.

A register starts as `None`, and every write uses a unique value. A write with an unknown outcome may have taken effect
at any time after it was sent, or never.

The check uses the zone algorithm of Gibbons and Korach ("Testing Shared Memories"). Because values are unique, each
read identifies the write that it saw, and the check needs only sorting. A search over all orders, such as Wing and
Gong's, takes exponential time in the number of overlapping operations, and an outage makes hundreds of writes overlap.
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
    """A read or write of one test ConfigMap, which took effect at some moment between `start` and `end`."""

    start: float
    end: float
    """Time when the response arrived, or `inf` for a write whose outcome is unknown.

    Such a write may never have taken effect. With an end time of `inf`, the linearizability check can place the write
    after all other operations, where no read sees it.
    """
    value: int | None
    write: bool


def histories(records: Iterable[Record]) -> Mapping[str, Sequence[Event]]:
    """Map each test ConfigMap to its successful reads, and to the writes that took effect or may have taken effect."""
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
    """A time interval in which a test ConfigMap held one value, derived from the write and the reads of that value."""

    first_end: float
    """Earliest finish time among the operations that wrote or read one ConfigMap value.

    The ConfigMap must have received the value by this time.
    """
    last_start: float
    """Latest start time among the operations that wrote or read one ConfigMap value.

    The value cannot have been overwritten before this time.
    """

    @property
    def forward(self) -> bool:
        """Whether the ConfigMap must have held one value during this whole time interval.

        This is true if one operation on the value finished before another started. Otherwise all operations on the
        value overlap, and the ConfigMap needs to have held the value for only one moment.
        """
        return self.first_end < self.last_start


def is_linearizable(history: Iterable[Event]) -> bool:
    """Return whether the reads and writes of one ConfigMap are linearizable.

    They are linearizable if they can be put in a sequence in which each read returns the latest written value. An
    operation that finished before another started must come first in the sequence.
    """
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
    """Return whether the time intervals in `zones` never require one ConfigMap to hold two values at the same time."""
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
