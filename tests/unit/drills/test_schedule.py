"""A campaign gives every fault its runs, the fewest first, and ends."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from kube_ha.drills.drill_session import next_fault

NAMES = ["a", "b", "c"]


def test_the_fault_with_the_fewest_runs_is_due_and_of_equals_the_first() -> None:
    assert next_fault(NAMES, {"a": 2, "b": 1, "c": 1}, {}, 5) == "b"


def test_a_fault_that_has_its_runs_is_skipped() -> None:
    assert next_fault(NAMES, {"a": 5, "b": 6, "c": 4}, {}, 5) == "c"
    assert next_fault(NAMES, dict.fromkeys(NAMES, 5), {}, 5) is None


def test_a_fault_whose_runs_never_count_does_not_hold_up_the_others_and_is_given_up() -> None:
    assert next_fault(NAMES, {}, {"a": 1}, 3) == "b"
    assert next_fault(NAMES, {"b": 3, "c": 3}, {"a": 3}, 3) is None


@given(st.dictionaries(st.sampled_from(NAMES), st.integers(0, 8)), st.integers(1, 6), st.data())
def test_a_campaign_ends_with_every_fault_drilled_or_given_up(
    before: dict[str, int], repeat: int, data: st.DataObject
) -> None:
    sound, wasted = Counter(before), Counter[str]()
    while name := next_fault(NAMES, sound, wasted, repeat):
        (sound if data.draw(st.booleans()) else wasted)[name] += 1
    assert all(sound[name] >= repeat or wasted[name] == repeat for name in NAMES)
    assert all(sound[name] <= max(before.get(name, 0), repeat) for name in NAMES)
