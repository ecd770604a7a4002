"""The cluster's list of pools is ignored only while the running cluster has every value that the program sets."""

import pytest

from kube_ha.components.azure.managed.listed_pools import is_unchanged

IDENTITY = "/subscriptions/s/resourceGroups/g/providers/Microsoft.ManagedIdentity/userAssignedIdentities/i"
SYSTEM = {"name": "system", "count": 3.0, "availabilityZones": ["1", "2"], "nodeTaints": [], "tags": {"a": "b"}}
INPUTS = {
    "resourceGroupName": "g",
    "agentPoolProfiles": [SYSTEM],
    "identity": {"userAssignedIdentities": [IDENTITY]},
    "addonProfiles": {"azurepolicy": {"enabled": True}},
    "aadProfile": {"adminGroupObjectIDs": ["first"]},
    "tags": {"a": "b"},
}
LIVE = {
    **{name: value for name, value in INPUTS.items() if name != "resourceGroupName"},
    "agentPoolProfiles": [
        {"name": "apps", "count": 7},
        {"name": "system", "count": 3, "availabilityZones": ["2", "1"], "maxPods": 250, "tags": {"a": "b"}},
    ],
    "identity": {"userAssignedIdentities": {IDENTITY.lower(): {"principalId": "p"}}},
    "provisioningState": "Succeeded",
}


def test_defaults_other_pools_and_azures_order_and_spelling_are_no_change():
    assert is_unchanged(INPUTS, LIVE)


@pytest.mark.parametrize(
    "change",
    [
        {"agentPoolProfiles": [{**SYSTEM, "count": 6}]},
        {"agentPoolProfiles": [{**SYSTEM, "tags": {}}]},
        {"aadProfile": {"adminGroupObjectIDs": []}},
        {"kubernetesVersion": "1.37"},
        {"addonProfiles": None},
        {"tags": {"a": "c"}},
    ],
)
def test_an_added_changed_or_removed_value_is_a_change(change):
    inputs = {name: value for name, value in {**INPUTS, **change}.items() if value is not None}
    assert not is_unchanged(inputs, LIVE)


@pytest.mark.parametrize(("state", "expected"), [("Succeeded", True), ("Failed", False), ("Canceled", False)])
def test_a_failed_update_is_repeated_although_azure_reports_the_requested_values(state, expected):
    inputs = {"agentPoolProfiles": [{"name": "system", "count": 6}]}
    assert is_unchanged(inputs, {**inputs, "provisioningState": state}) == expected
