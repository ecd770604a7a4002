"""Every control plane of the repository, self-managed or managed, in every cloud: the same shape from outside."""

from typing import get_args, get_origin

import pytest

from kube_ha.components import base as control_plane
from kube_ha.components.registry import Cloud
from tests.support.planes import IN_A_CLOUD, MANAGED, built, cloud_of
from tests.support.program.recorder import plane
from tests.support.program.stacks import NAMES, settings_of

SOME_HAVE = ("application",)


@pytest.mark.parametrize("stack", NAMES)
def test_outputs_are_those_of_the_contract_in_name_and_type(stack: str) -> None:
    given = plane(built(stack)).outputs
    assert set(given) == set(control_plane.OUTPUTS)
    for name, hint in control_plane.ControlPlane.__annotations__.items():
        (kind,) = get_args(hint)
        value = given[name]
        if kind is str:
            assert isinstance(value, str), name
            assert value or name in SOME_HAVE, name
        else:
            assert isinstance(value, get_origin(kind)), name
            assert all(isinstance(item, str) for item in value), name
    assert given["endpoint"].startswith("https://")


@pytest.mark.parametrize("stack", NAMES)
def test_the_kubeconfig_is_secret_and_nothing_else_has_to_be(stack: str) -> None:
    assert plane(built(stack)).secret_outputs == {"kubeconfig"}


@pytest.mark.parametrize("stack", MANAGED)
def test_a_managed_plane_has_no_machines_of_ours_and_says_what_the_cloud_promises(stack: str) -> None:
    settings, made = settings_of(stack), plane(built(stack))
    declared, given = made.inputs, made.outputs
    assert (given["masters"], given["members"]) == ([], [])
    assert given["zones"] == list(settings.topology.zones)
    assert declared["controlPlane"] == "managed"
    assert declared["endpoint"] == {"public": False, "cidrs": []}
    assert {"etcd", "snapshots", "loadBalancer", "shutdownDelaySeconds"}.isdisjoint(declared)


@pytest.mark.parametrize("stack", IN_A_CLOUD)
def test_a_preview_knows_every_resource_although_values_are_unknown(stack: str) -> None:
    previewed = cloud_of(stack).register(stack, None, preview=True)
    assert sorted((one.type, one.name) for one in previewed) == sorted((one.type, one.name) for one in built(stack))


@pytest.mark.parametrize("cloud", [Cloud.AWS, Cloud.AZURE, Cloud.GCP])
def test_every_cloud_has_a_managed_stack_for_every_scenario(cloud: Cloud) -> None:
    scenarios = [settings_of(name).scenario for name in MANAGED if settings_of(name).cloud is cloud]
    assert sorted(scenarios) == ["critical", "development", "production"]
