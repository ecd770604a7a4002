"""What Google would refuse of any stack is refused here first: properties by its discovery documents, and requests by
the roles that `make check` asks a deployer for.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

import pytest

from kube_ha.components.gcp import needs
from kube_ha.components.gcp.needs import Machine
from kube_ha.components.gcp.permissions import ROLES
from kube_ha.control_plane.managed import CLIENT_RANGES
from kube_ha.control_plane.tagging import MAX_TAGS
from kube_ha.settings.stack import Settings
from tests.emulation.providers.gcp.package import KINDS
from tests.support.gcp.stacks import NAMES, ask, named
from tests.support.program.stacks import settings_of, varied, workers

TAGS = {f"cost-centre_{number}".ljust(63, "x"): "7" * 63 for number in range(MAX_TAGS)}
STACKS: Mapping[str, tuple[str, Settings]] = {
    **{name: (name, settings_of(name)) for name in NAMES},
    "public, for the most clients, with the most tags": varied(
        "prod-gke",
        region="us-central1",
        loadBalancer={"public": True, "cidrs": [f"9.{n}.0.0/16" for n in range(CLIENT_RANGES["gcp"])]},
        tags=TAGS,
        nodes={"type": "c3-standard-8", "perZone": 3},
        administrators=["group:oncall@example.com"],
        kubernetesVersion="1.36",
    ),
    "with groups of workers": varied("prod-gke", **workers("europe-west1-c", "n2-standard-8")),
    "development with groups of workers": varied("dev-gke", **workers("europe-west1-b", "n2-standard-8")),
}
"""In words → name and settings."""

SPELT = {
    "cloudresourcemanager": "resourcemanager",
    "generateServiceIdentity": "enable",
    "insert": "create",
    "patch": "update",
}
"""A word of a method → that of its permission, where the two differ."""


@cache
def asked(stack: str) -> list[tuple[str, str, dict[str, Any]]]:
    """Type, name and inputs of each resource of Google's."""
    return ask(*STACKS[stack])


def wrong(stack: str) -> Iterator[str]:
    for kind, name, inputs in asked(stack):
        for problem in KINDS[kind].check(named(kind, name, inputs)):
            yield f"{kind} {name}: {problem.path}: {problem.reason}"


def permission(kind: str) -> str:
    """What the request takes that a resource of a type becomes, by the name of its method."""
    found = re.search(r" of (\w+)\.v\w+ (\S+) ", KINDS[kind].checked_against)
    assert found, kind
    *_, thing, verb = found[2].split(".")
    # A pool of nodes is a change of its cluster.
    if thing == "nodePools":
        thing, verb = "clusters", "update"
    return ".".join(SPELT.get(word, word) for word in (found[1], thing, verb))


@pytest.mark.parametrize("stack", STACKS)
def test_google_takes_every_property_of_every_resource(stack: str) -> None:
    assert not "\n".join(wrong(stack))


def test_a_deployer_with_the_roles_that_are_asked_for_may_make_every_resource() -> None:
    granted = {one for permissions in ROLES.values() for one in permissions}
    taken = {permission(kind) for stack in STACKS for kind, _, _ in asked(stack)}
    assert taken <= granted
    # Nodes run as an account of the stack's, and the deployer comes in.
    assert granted - taken == {"iam.serviceAccounts.actAs", "container.clusters.connect"}


@pytest.mark.parametrize("grown", [False, True])
@pytest.mark.parametrize("stack", STACKS)
def test_a_stack_takes_what_it_says_that_it_needs(stack: str, grown: bool) -> None:
    told = needs.requirements(STACKS[stack][1], at_max_size=grown)
    machines: Counter[Machine] = Counter()
    disk = 0
    for pool in (inputs for kind, _, inputs in asked(stack) if kind.endswith(":NodePool")):
        node, scaling = pool["nodeConfig"], pool.get("autoscaling", {})
        count = scaling.get("totalMaxNodeCount" if grown else "totalMinNodeCount")
        count = int(count or int(pool["nodeCount"]) * len(pool["nodeLocations"]))
        machines[Machine(node["machineType"], node["spot"])] += count
        disk += node["diskSizeGb"] * count
    assert (told.machines, told.disk_gb) == (machines, disk)


def test_the_prices_are_those_of_googles_catalogue() -> None:
    bill = needs.monthly_cost(needs.requirements(settings_of("small-gke")), "europe-west1")
    assert {item.description: round(item.dollars or 0) for item in bill.items}["e2-standard-4: 3"] == 323
    strange = needs.monthly_cost(
        needs.requirements(settings_of("small-gke", nodes={"type": "a9-tiny-1"})), "europe-west1"
    )
    assert [item.description for item in strange.items if item.dollars is None] == ["a9-tiny-1: 3"]
