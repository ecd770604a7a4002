"""Tests of the order in which a drill session runs faults."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from kube_ha.drills.drill_session import next_fault

NAMES = ["a", "b", "c"]


def test_first_fault_with_the_fewest_runs_is_next() -> None:
    assert next_fault(NAMES, {"a": 2, "b": 1, "c": 1}, {}, 5) == "b"


def test_fault_with_enough_runs_is_skipped() -> None:
    assert next_fault(NAMES, {"a": 5, "b": 6, "c": 4}, {}, 5) == "c"
    assert next_fault(NAMES, dict.fromkeys(NAMES, 5), {}, 5) is None


def test_fault_without_valid_runs_yields_to_others_and_is_abandoned() -> None:
    assert next_fault(NAMES, {}, {"a": 1}, 3) == "b"
    assert next_fault(NAMES, {"b": 3, "c": 3}, {"a": 3}, 3) is None


@given(st.dictionaries(st.sampled_from(NAMES), st.integers(0, 8)), st.integers(1, 6), st.data())
def test_session_ends_with_every_fault_finished_or_abandoned(
    before: dict[str, int], repeat: int, data: st.DataObject
) -> None:
    valid, wasted = Counter(before), Counter[str]()
    while name := next_fault(NAMES, valid, wasted, repeat):
        (valid if data.draw(st.booleans()) else wasted)[name] += 1
    assert all(valid[name] >= repeat or wasted[name] == repeat for name in NAMES)
    assert all(valid[name] <= max(before.get(name, 0), repeat) for name in NAMES)
