"""What is said of quotas and costs before anything is made is what the stacks then register."""

from typing import Any

import pytest

from kube_ha.components.azure import needs, prices
from kube_ha.components.azure.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.components.azure.regions import REGIONS
from tests.support.azure.stacks import NAMES, ask, asked, inputs
from tests.support.program.stacks import settings_of, workers

WITH_WORKERS = workers("2", "Standard_D8ads_v6")


@pytest.mark.parametrize("grown", [False, True])
@pytest.mark.parametrize(("stack", "said"), [*((stack, {}) for stack in NAMES), ("prod-aks", WITH_WORKERS)])
def test_a_stack_takes_what_it_says_that_it_needs(stack: str, said: dict[str, Any], grown: bool) -> None:
    found = ask(stack, **said)
    (cluster,) = inputs(found, "containerservice:ManagedCluster").values()
    pools = [*cluster["agentPoolProfiles"], *inputs(found, "containerservice:AgentPool").values()]
    size = "maxCount" if grown else "minCount"
    told = needs.requirements(settings_of(stack, **said), at_max_size=grown)
    assert told.tier == cluster["sku"]["tier"]
    # Pools are made side by side.
    assert sorted((one.type, one.nodes, list(one.zones), one.spot) for one in told.pools) == sorted(
        (
            pool["vmSize"],
            pool[size] if pool.get("enableAutoScaling") else pool["count"],
            pool["availabilityZones"],
            pool.get("scaleSetPriority") == "Spot",
        )
        for pool in pools
    )
    surging = [pool["upgradeSettings"]["maxSurge"] for pool in pools if pool.get("upgradeSettings")]
    assert surging == ["1" for one in told.pools if not one.spot]


@pytest.mark.parametrize("stack", NAMES)
def test_a_stack_takes_the_resource_providers_that_it_says(stack: str) -> None:
    found = {one.identity.rpartition("/providers/")[2].split("/")[0] for one in asked(stack)}
    made = {name for name in found if name.startswith("Microsoft.")} - {"Microsoft.Authorization"}
    # Nodes are AKS' to make.
    assert set(needs.namespaces(AVAILABILITY_SETTINGS[settings_of(stack).scenario])) == made | {"Microsoft.Compute"}


@pytest.mark.parametrize("region", REGIONS)
def test_everything_that_a_stack_takes_by_default_has_a_price_in_every_region(region: str) -> None:
    for stack in NAMES:
        items = needs.monthly_cost(needs.requirements(settings_of(stack)), region).items
        assert all(item.dollars for item in items), items


def test_a_small_size_pays_for_its_disk_and_an_unknown_one_is_not_counted() -> None:
    assert prices.hourly_price("Standard_D8ads_v6", "eastus") == pytest.approx(8 * 0.057)
    small = needs.monthly_cost(needs.requirements(settings_of("dev-aks")), "eastus")
    assert [item.description for item in small.items][-1] == "node OS disks: 1"
    odd = needs.monthly_cost(needs.requirements(settings_of("dev-aks", nodes={"type": "Standard_M8ms"})), "eastus")
    assert [item.description for item in odd.items if item.dollars is None] == ["Standard_M8ms: 1"]
