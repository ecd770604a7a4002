"""Tests that every stack of the repository passes every rule."""

from dataclasses import replace
from typing import Any

import pytest

from kube_ha.policy.ancestry import Ancestry
from kube_ha.policy.clusters import MANAGED as CLUSTERS
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rules.spread import machine_zones
from tests.support.control_planes import MANAGED, built, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import NAMES, settings_of, workers
from tests.unit.policy.test_broken_programs import findings


def as_stack(registered: list[Registration]) -> Stack:
    """Return the registrations as the pack sees them, with engine-style URNs that include all parent types. Every
    dependency of a resource counts as a dependency of each of its properties.
    """
    engine_urns: dict[str, str] = {}
    project = next(registration.parent for registration in registered if registration.parent).split("::")[:2]
    for registration in registered:
        # Mock URNs include only the type of the direct parent.
        parent_type = registration.parent.split("::")[2].split("$")[-1] + "$" if registration.parent else ""
        chain = engine_urns[registration.parent].split("::")[2] + "$" if registration.parent in engine_urns else ""
        engine_urns["::".join([*project, parent_type + registration.type, registration.name])] = "::".join(
            [*project, chain.removeprefix("pulumi:pulumi:Stack$") + registration.type, registration.name]
        )
    resources = [
        Resource(
            type=registration.type,
            name=registration.name,
            urn=urn,
            properties=Properties(registration.inputs),
            protect=registration.protect,
            parent=engine_urns.get(registration.parent, ""),
            dependencies={
                name: [engine_urns[mocked] for mocked in registration.dependencies] for name in registration.inputs
            },
        )
        for registration, urn in zip(registered, engine_urns.values(), strict=True)
    ]
    ancestry = Ancestry()
    for resource in resources:
        ancestry.record(resource)
    return Stack([replace(resource, component=ancestry.component(resource.urn)) for resource in resources])


@pytest.mark.parametrize("stack", NAMES)
def test_repository_stack_passes(stack: str) -> None:
    resources = as_stack(built(stack))
    scenario = settings_of(stack).topology.scenario
    assert findings(resources, scenario) == {}


@pytest.mark.parametrize(
    ("stack", "changes"),
    [
        ("prod-eks", workers("eu-west-1b", "m7i.2xlarge")),
        ("prod-aks", workers("2", "Standard_D8ds_v5")),
        ("prod-gke", workers("europe-west1-c", "n2-standard-8")),
        ("prod-aws", {"addOns": {"podIdentity": True, "loadBalancers": True, "autoscaler": True}}),
    ],
)
def test_stack_with_worker_groups_or_all_add_ons_passes(stack: str, changes: dict[str, Any]) -> None:
    settings = settings_of(stack, **changes)
    assert findings(as_stack(register(stack, settings)), settings.topology.scenario) == {}


@pytest.mark.parametrize("stack", NAMES)
def test_pack_recognizes_the_resources_of_each_stack(stack: str) -> None:
    """A stack would also pass if the pack recognized none of its resources."""
    resources = as_stack(built(stack))
    topology = settings_of(stack).topology
    (plane,) = resources.of_type(CONTROL_PLANE)
    if stack in MANAGED:
        (cluster,) = resources.of_type(*CLUSTERS)
        assert cluster.in_control_plane
        return
    if settings_of(stack).hosts:
        assert len(list(resources.inside(plane, "hosts:index:Host"))) == len(topology.masters) == 3
        return
    volumes = [
        volume for volume in resources.of_type("aws:ebs/volume:Volume", "local:index:Volume") if volume.in_control_plane
    ]
    assert len(volumes) == len(topology.members)
    zones = {zone for group_zones in machine_zones(plane, resources) for zone in group_zones}
    assert zones == set(topology.zones)
