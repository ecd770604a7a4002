"""Recognizing a state that has the values of a failed update."""

import pytest

from kube_ha.components.failed_operations import adds_saved_values, is_failed_update

CHANGES = [
    ("1.36", "1.37", "1.37"),
    (False, True, True),
    ({"minSize": 1, "__defaults": ["other"]}, {"minSize": 0}, {"minSize": 0, "maxSize": 3}),
    (["a", "b", "c"], ["c", "a"], ["a", "c"]),
    ('{"a": 1}', '{"b": 2, "a": 1}', '{"a":1,"b":2}'),
    ("removed", None, ""),
]


@pytest.mark.parametrize(("old", "new", "saved"), CHANGES)
def test_only_the_unrefreshed_state_after_a_failure_is_refused(old, new, saved):
    old, new, saved = ({"value": value} for value in (old, new, saved))
    assert is_failed_update(old, new, saved)
    assert not is_failed_update(old, new, old), "the first attempt, or a refresh that found the old value"
    assert not is_failed_update(saved, new, saved), "a refresh that found the new value"
    assert not is_failed_update(old, old, saved), "a revert"
    assert not adds_saved_values(old, new, old)


@pytest.mark.parametrize(("old", "new", "saved"), CHANGES[:-1])
def test_a_further_change_does_not_hide_the_failure(old, new, saved):
    def block(value, **others):
        return {"block": {"value": value, **others}}

    assert is_failed_update(block(old), block(new, other=1), block(saved))
    assert not is_failed_update(block(old), block(new, other=1), block(old))


def test_a_property_that_the_provider_never_returns_may_be_removed():
    assert not is_failed_update({"source": "file"}, {"content": "text"}, {})


@pytest.mark.parametrize(("old", "new"), [({}, {"logs": True}), ({"cidrs": ["a"]}, {"cidrs": ["a", "b"]})])
def test_an_addition_that_the_state_already_has_is_reported(old, new):
    assert adds_saved_values(old, new, new)
    assert not adds_saved_values(old, new, old)
    assert not adds_saved_values(new, new, new)


def test_an_input_may_adopt_a_value_that_the_cloud_chose():
    assert not is_failed_update({}, {"version": "1.37"}, {"version": "1.37"})
