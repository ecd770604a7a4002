"""Groups of workers on AKS."""

from typing import Any

from tests.support.azure.stacks import ask, inputs
from tests.support.program.stacks import workers

WORKERS = workers("2", "Standard_D8ds_v5")
GENERAL, BATCH = "small-aks-workers-general", "small-aks-workers-applications"


def pools() -> dict[str, dict[str, Any]]:
    return inputs(ask("small-aks", **WORKERS, tags={"team": "shop"}), "containerservice:AgentPool")


def test_a_group_is_a_pool_beside_those_of_the_cluster() -> None:
    found = pools()
    assert set(found) == {*(f"small-aks-zone{zone}" for zone in "123"), GENERAL, BATCH}
    general, batch = found[GENERAL], found[BATCH]
    assert (general["count"], general["availabilityZones"], general["mode"]) == (3, ["1", "2", "3"], "User")
    assert general["nodeLabels"] == {"kube-ha/worker-group": "general", "example.com/team": "shop"}
    assert (general["vmSize"], batch["vmSize"]) == ("Standard_D4ds_v5", "Standard_D8ds_v5")
    assert general["tags"]["team"] == "shop"
    assert general["upgradeSettings"]["maxSurge"] == "1"
    assert batch["availabilityZones"] == ["2"]


def test_the_autoscaler_alone_says_how_many_nodes_there_are() -> None:
    batch = pools()[BATCH]
    assert (batch["enableAutoScaling"], batch["minCount"], batch["maxCount"]) == (True, 1, 10)
    assert "count" not in batch
    assert batch["type"] == "VirtualMachineScaleSets", "without it AKS asks for a count"


def test_spot_nodes_say_themselves_what_aks_says_of_them() -> None:
    batch = pools()[BATCH]
    assert (batch["scaleSetPriority"], batch["spotMaxPrice"]) == ("Spot", -1)
    assert batch["nodeLabels"]["kubernetes.azure.com/scalesetpriority"] == "spot"
    assert batch["nodeTaints"] == [
        "dedicated=batch:NoSchedule",
        "slow:PreferNoSchedule",
        "old:NoExecute",
        "kubernetes.azure.com/scalesetpriority=spot:NoSchedule",
    ]
    assert "upgradeSettings" not in batch
