"""Groups of workers on EKS."""

from typing import Any

import pulumi
import pytest

from kube_ha.settings.stack import Settings
from tests.support.aws.stacks import Aws, register
from tests.support.program.recorder import Registration, of_type
from tests.support.program.stacks import settings_of, workers

WORKERS = workers("eu-west-1b", "m7i.2xlarge", "m7a.2xlarge")
GENERAL, BATCH = "small-eks-workers-general", "small-eks-workers-applications"


def settings(**said: Any) -> Settings:
    return settings_of("small-eks", **{**WORKERS, **said})


def groups(settings: Settings, aws: Aws | None = None) -> dict[str, Registration]:
    """By their names in the program."""
    return of_type(register("small-eks", settings, aws=aws), "NodeGroup")


def test_a_group_is_a_managed_group_of_nodes_beside_that_of_the_cluster() -> None:
    found = groups(settings())
    assert set(found) == {"small-eks-nodes", GENERAL, BATCH}
    general, batch = found[GENERAL].inputs, found[BATCH].inputs
    assert general["instanceTypes"] == ["m7a.large"]
    assert general["labels"] == {"kube-ha/worker-group": "general", "example.com/team": "shop"}
    assert len(general["subnetIds"]) == 3
    assert (batch["instanceTypes"], batch["capacityType"]) == (["m7i.2xlarge", "m7a.2xlarge"], "SPOT")
    assert batch["subnetIds"] == ["small-eks-private-eu-west-1b-id"]
    assert batch["taints"] == [
        {"key": "dedicated", "value": "batch", "effect": "NO_SCHEDULE"},
        {"key": "slow", "value": "", "effect": "PREFER_NO_SCHEDULE"},
        {"key": "old", "value": "", "effect": "NO_EXECUTE"},
    ]
    assert {one.inputs["nodeRoleArn"] for one in found.values()} == {general["nodeRoleArn"]}
    assert {one.inputs["updateConfig"]["maxUnavailable"] for one in found.values()} == {1}


def test_machines_of_a_group_carry_the_users_tags_and_have_encrypted_disks() -> None:
    made = register("small-eks", settings(tags={"team": "shop"}))
    (template,) = (one.inputs for one in made if one.type.endswith(":LaunchTemplate") and one.name == BATCH)
    assert {one["resourceType"] for one in template["tagSpecifications"]} == {"instance", "volume", "network-interface"}
    assert all(one["tags"]["team"] == "shop" for one in template["tagSpecifications"])
    (disk,) = template["blockDeviceMappings"]
    assert disk["ebs"]["encrypted"] == "true"


class Standing(Aws):
    """An account in which an autoscaler has made a group of this range larger."""

    def __init__(self, name: str, fewest: int, most: int, now: int) -> None:
        super().__init__()
        scaling = {"minSize": fewest, "maxSize": most, "desiredSize": now}
        self.answers |= {
            "aws:eks/getClusters:getClusters": {"names": ["small-eks"]},
            "aws:eks/getNodeGroups:getNodeGroups": {"names": [name]},
            "aws:eks/getNodeGroup:getNodeGroup": {
                "labels": {"kube-ha/worker-group": "applications"},
                "scalingConfigs": [scaling],
            },
        }


def test_an_autoscaler_alone_says_how_many_nodes_there_are() -> None:
    """The provider sends the number along with a new range, and only then."""
    first = groups(settings())[BATCH]
    name = first.inputs["nodeGroupName"]
    assert first.inputs["scalingConfig"] == {"minSize": 1, "desiredSize": 1, "maxSize": 10}
    assert "scalingConfig" not in first.ignore_changes
    same = groups(settings(), Standing(name, 1, 10, 7))
    assert same[BATCH].ignore_changes == ("scalingConfig",)
    assert "scalingConfig" not in same[GENERAL].ignore_changes
    wider = groups(settings(), Standing(name, 1, 8, 7))[BATCH]
    assert (wider.inputs["scalingConfig"]["desiredSize"], wider.ignore_changes) == (7, ())


def test_a_group_of_other_machines_begins_as_large_as_the_one_that_it_replaces() -> None:
    found = groups(settings(), Standing("another", 1, 10, 7))[BATCH]
    assert (found.inputs["scalingConfig"]["desiredSize"], found.ignore_changes) == (7, ())


def test_a_group_without_machines_has_the_room_that_eks_asks_for() -> None:
    empty = groups(settings(workers=[{"name": "general", "count": 0}]))[GENERAL]
    assert empty.inputs["scalingConfig"] == {"minSize": 0, "desiredSize": 0, "maxSize": 1}


def test_missing_nodes_of_a_group_raise_an_alarm_and_missing_spot_machines_do_not() -> None:
    made = register("small-eks", settings())
    (alarm,) = (one.inputs for one in made if one.name == "small-eks-nodes" and one.type.endswith(":MetricAlarm"))
    assert alarm["threshold"] == 3 + 3


def test_types_of_two_architectures_are_refused_before_anything_is_made() -> None:
    aws = Aws()

    def described(asked: dict[str, Any]) -> dict[str, Any]:
        architecture = "arm64" if "g." in asked["instanceType"] else "x86_64"
        return {"memorySize": 8192, "supportedArchitectures": [architecture]}

    aws.answers["aws:ec2/getInstanceType:getInstanceType"] = described
    mixed = workers("eu-west-1b", "m7i.large", "m7g.large")
    with pytest.raises(
        pulumi.RunError, match=r"kube-ha:workers\[1\].types: m7g.large is arm64, but m7i.large is amd64; a"
    ):
        register("small-eks", settings(**mixed), aws=aws)
