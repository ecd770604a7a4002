"""Groups of workers on GKE."""

from typing import Any

from tests.support.gcp.stacks import register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of, workers

WORKERS = workers("europe-west1-c", "n2-standard-8")
GENERAL, BATCH = "small-gke-workers-general", "small-gke-workers-applications"


def registered(**said: Any) -> list[Registration]:
    return register("small-gke", settings_of("small-gke", **{**WORKERS, **said}))


def pools(**said: Any) -> dict[str, Registration]:
    """By their names in the program."""
    return {one.name: one for one in registered(**said) if one.type.endswith(":NodePool") and one.custom}


def test_a_group_is_a_pool_beside_that_of_the_cluster() -> None:
    found = pools()
    assert set(found) == {"small-gke-nodes", GENERAL, BATCH}
    general, batch = found[GENERAL].inputs, found[BATCH].inputs
    assert (general["nodeCount"], len(general["nodeLocations"])) == (1, 3), "3 in all"
    assert general["nodeConfig"]["labels"] == {"kube-ha/worker-group": "general", "example.com/team": "shop"}
    assert general["nodeConfig"]["machineType"] == "e2-standard-4"
    assert general["nodeConfig"]["bootDiskKmsKey"] == found["small-gke-nodes"].inputs["nodeConfig"]["bootDiskKmsKey"]
    assert (batch["nodeConfig"]["machineType"], batch["nodeConfig"]["spot"]) == ("n2-standard-8", True)
    assert batch["nodeLocations"] == ["europe-west1-c"]
    assert batch["nodeConfig"]["taints"] == [
        {"key": "dedicated", "value": "batch", "effect": "NO_SCHEDULE"},
        {"key": "slow", "value": "", "effect": "PREFER_NO_SCHEDULE"},
        {"key": "old", "value": "", "effect": "NO_EXECUTE"},
    ]


def test_the_autoscaler_counts_the_whole_group_and_alone_says_how_many_nodes_there_are() -> None:
    batch = pools()[BATCH]
    assert batch.inputs["autoscaling"] == {"totalMinNodeCount": 1, "totalMaxNodeCount": 10, "locationPolicy": "ANY"}
    assert "nodeCount" not in batch.inputs
    assert (batch.inputs["initialNodeCount"], batch.ignore_changes) == (1, ("initialNodeCount",))


def test_a_scaled_group_begins_with_no_more_than_it_may_have() -> None:
    def first(fewest: int, most: int) -> Any:
        return pools(workers=[{"name": "general", "min": fewest, "max": most}])[GENERAL].inputs["initialNodeCount"]

    assert [first(0, 9), first(3, 9), first(4, 9), first(4, 5)] == [0, 1, 2, 1], "in each of three zones"


def test_missing_nodes_of_a_group_raise_an_alarm_and_missing_spot_machines_do_not() -> None:
    (alarm,) = (one for one in registered() if one.type.endswith(":AlertPolicy") and one.name == "small-gke-nodes")
    assert "< 6" in str(alarm.inputs["conditions"])
