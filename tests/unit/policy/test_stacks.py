"""Every stack of the repository passes every rule, as its own program registers it."""

from dataclasses import replace
from typing import Any

import pytest

from kube_ha.policy.ancestry import Ancestry
from kube_ha.policy.clusters import MANAGED as CLUSTERS
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rules.spread import machine_zones
from tests.support.planes import MANAGED, built, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import NAMES, settings_of, workers
from tests.unit.policy.test_broken_programs import findings


def as_stack(registered: list[Registration]) -> Stack:
    """Registrations as the pack would see them: with URNs as the engine makes them, of the types of all parents.

    All that a resource waits for counts as a source of each of its properties.
    """
    real: dict[str, str] = {}
    project = next(found.parent for found in registered if found.parent).split("::")[:2]
    for found in registered:
        # The mocks' URNs name the type of the nearest parent alone.
        above = found.parent.split("::")[2].split("$")[-1] + "$" if found.parent else ""
        chain = real[found.parent].split("::")[2] + "$" if found.parent in real else ""
        real["::".join([*project, above + found.type, found.name])] = "::".join(
            [*project, chain.removeprefix("pulumi:pulumi:Stack$") + found.type, found.name]
        )
    resources = [
        Resource(
            type=found.type,
            name=found.name,
            urn=urn,
            properties=Properties(found.inputs),
            protect=found.protect,
            parent=real.get(found.parent, ""),
            dependencies={name: [real[mocked] for mocked in found.dependencies] for name in found.inputs},
        )
        for found, urn in zip(registered, real.values(), strict=True)
    ]
    ancestry = Ancestry()
    for resource in resources:
        ancestry.record(resource)
    return Stack([replace(resource, component=ancestry.component(resource.urn)) for resource in resources])


@pytest.mark.parametrize("stack", NAMES)
def test_a_stack_of_the_repository_passes(stack: str) -> None:
    seen = as_stack(built(stack))
    scenario = settings_of(stack).topology.scenario
    assert findings(seen, scenario) == {}


@pytest.mark.parametrize(
    ("stack", "changes"),
    [
        ("prod-eks", workers("eu-west-1b", "m7i.2xlarge")),
        ("prod-aks", workers("2", "Standard_D8ds_v5")),
        ("prod-gke", workers("europe-west1-c", "n2-standard-8")),
        ("prod-aws", {"addOns": {"podIdentity": True, "loadBalancers": True, "autoscaler": True}}),
    ],
)
def test_a_stack_with_groups_of_workers_or_all_add_ons_passes(stack: str, changes: dict[str, Any]) -> None:
    settings = settings_of(stack, **changes)
    assert findings(as_stack(register(stack, settings)), settings.topology.scenario) == {}


@pytest.mark.parametrize("stack", NAMES)
def test_the_pack_sees_what_it_judges(stack: str) -> None:
    """A stack passes also where nothing in it is recognised; so that it is, is a test of its own."""
    seen = as_stack(built(stack))
    topology = settings_of(stack).topology
    (plane,) = seen.of_type(CONTROL_PLANE)
    if stack in MANAGED:
        (cluster,) = seen.of_type(*CLUSTERS)
        assert cluster.in_control_plane
        return
    volumes = [
        volume for volume in seen.of_type("aws:ebs/volume:Volume", "local:index:Volume") if volume.in_control_plane
    ]
    assert len(volumes) == len(topology.members)
    zones = {zone for found in machine_zones(plane, seen) for zone in found}
    assert zones == set(topology.zones)
