"""Tests that drift detection reports exactly the differences between the state and the live resources."""

import json
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from kube_ha.policy.differences import compare, differences, real_state, steps

URN = "urn:pulumi:s::p::kube-ha:aws:ControlPlane$aws:lb/loadBalancer:LoadBalancer::plane"
VALUES = st.recursive(
    st.booleans() | st.integers() | st.text(max_size=3),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.text("ab", min_size=1, max_size=2), inner, max_size=3)
    ),
    max_leaves=8,
)


def step(old: dict[str, Any], new: dict[str, Any] | None) -> dict[str, Any]:
    return {"op": "update" if new else "delete", "urn": URN, "old": old, "new": new}


def test_changed_input_is_reported_with_both_values() -> None:
    changes = differences([step({"inputs": {"a": {"b": [1, 2]}}}, {"inputs": {"a": {"b": [1, 3]}}})])
    assert [str(difference) for difference in changes] == [
        "aws:lb/loadBalancer:LoadBalancer plane: a.b[1] changed from 2 to 3"
    ]


def test_outputs_are_compared_if_the_provider_does_not_read_inputs() -> None:
    old = {"inputs": {"flag": True}, "outputs": {"flag": True, "requests": 1}}
    new = {"inputs": {"flag": True}, "outputs": {"flag": False, "requests": 2}}
    assert [(change.path, change.now) for change in differences([step(old, new)])] == [("flag", False)]


def test_defaults_added_by_the_cloud_are_not_drift() -> None:
    assert differences([step({"inputs": {"a": 1}}, {"inputs": {"a": 1, "default": 2}})]) == []


def test_values_that_a_refresh_only_normalizes_are_not_listed_beside_a_real_change() -> None:
    old = {
        "inputs": {"size": 1, "zones": ["b", "a"], "disk": {"__defaults": []}, "__defaults": ["name"]},
        "outputs": {"size": 1, "zones": ["a", "b"], "disk": {"tags": None}},
    }
    new = {
        "inputs": {"size": 2, "zones": ["a", "b"], "disk": {}},
        "outputs": {"size": 2, "zones": ["a", "b"], "disk": {"tags": {}}},
    }
    assert [change.path for change in differences([step(old, new)])] == ["size"]


def test_deleted_resource_is_reported_and_left_out_of_the_policy_check() -> None:
    deleted = step({"inputs": {}}, None)
    assert [str(change) for change in differences([deleted])] == ["aws:lb/loadBalancer:LoadBalancer plane: was deleted"]
    exported = {"version": 3, "deployment": {"resources": [{"urn": URN, "inputs": {}}, {"urn": "urn:other"}]}}
    assert real_state(exported, [deleted]) == {"version": 3, "deployment": {"resources": [{"urn": "urn:other"}]}}


def test_stack_that_was_never_deployed_has_no_drift() -> None:
    assert real_state({"version": 3, "deployment": {}}, []) == {"version": 3, "deployment": {"resources": []}}


def test_policy_check_uses_the_live_values() -> None:
    exported = {"version": 3, "deployment": {"resources": [{"urn": URN, "id": "1", "inputs": {"a": 1}}]}}
    (resource,) = real_state(exported, [step({"inputs": {"a": 1}}, {"inputs": {"a": 2}, "outputs": {"a": 2}})])[
        "deployment"
    ]["resources"]
    assert resource == {"urn": URN, "id": "1", "inputs": {"a": 2}, "outputs": {"a": 2}}


def test_only_changed_resources_are_taken_from_the_events() -> None:
    events: list[dict[str, Any]] = [
        {"preludeEvent": {}},
        {"resourcePreEvent": {"metadata": step({}, {"inputs": {}})}},
        {"resOutputsEvent": {"metadata": {"op": "same", "urn": "urn:same"}}},
        {"resOutputsEvent": {"metadata": step({}, None)}},
    ]
    assert [change["urn"] for change in steps(events)] == [URN]


@settings(deadline=None)
@given(VALUES, VALUES)
def test_path_is_reported_if_and_only_if_values_differ(value: Any, other: Any) -> None:
    assert bool(list(compare(value, other, ""))) is (
        json.dumps(value, sort_keys=True) != json.dumps(other, sort_keys=True)
    )


def test_an_aks_pool_is_drift_in_its_cluster_only_if_it_is_no_resource_of_the_stack() -> None:
    def cluster(*pools: str) -> dict[str, Any]:
        properties = {"agentPoolProfiles": [{"name": name} for name in pools]}
        return {"id": "/managedClusters/shop", "inputs": properties, "outputs": properties}

    state = [{"id": "/managedclusters/shop/agentPools/zone1"}, {}]
    assert differences([step(cluster("system"), cluster("system", "zone1"))], state) == []
    (difference,) = differences([step(cluster("system"), cluster("system", "zone1", "manual"))], state)
    assert difference.now == [{"name": "system"}, {"name": "manual"}]
