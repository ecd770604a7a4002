"""A cluster of EKS in a network that is there already: nothing of the network is made or changed."""

from typing import Any

import pulumi
import pytest

from tests.support.aws.existing_network import SUBNETS, Existing
from tests.support.aws.stacks import register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of


def made(*, free: int = 200, **network: Any) -> list[Registration]:
    """Of prod-eks, in subnets with so many free addresses."""
    existing = {"vpc": "vpc-1", "privateSubnets": SUBNETS}
    settings = settings_of("prod-eks", network={"existing": existing, **network})
    return register("prod-eks", settings, aws=Existing(availableIpAddressCount=free))


def test_control_plane_and_nodes_are_in_its_subnets() -> None:
    found = made()
    made_in_ec2 = {one.type.rpartition(":")[2] for one in found if one.type.startswith("aws:ec2/")}
    assert made_in_ec2 <= {"SecurityGroup", "LaunchTemplate"}
    (cluster,) = [one.inputs for one in found if one.type == "aws:eks/cluster:Cluster"]
    assert sorted(cluster["vpcConfig"]["subnetIds"]) == sorted(SUBNETS.values())
    groups = [one.inputs["subnetIds"] for one in found if one.type == "aws:eks/nodeGroup:NodeGroup"]
    assert {subnet for subnets in groups for subnet in subnets} == set(SUBNETS.values())


def test_full_subnets_and_a_range_that_overlaps_are_refused_before_anything_is_made() -> None:
    with pytest.raises(pulumi.RunError, match=r"eu-west-1a: subnet-a has 15 free addresses\. EKS needs 16"):
        made(free=15)
    with pytest.raises(pulumi.RunError, match=r"network.serviceCidr: 172.20.0.0/16 overlaps 172.20.0.0/20 of vpc-1"):
        made(serviceCidr="172.20.0.0/16")


def test_the_networks_own_range_among_the_clients_is_one_rule() -> None:
    existing = {"vpc": "vpc-1", "privateSubnets": SUBNETS}
    settings = settings_of("prod-eks", network={"existing": existing}, loadBalancer={"cidrs": ["172.20.0.0/20"]})
    found = register("prod-eks", settings, aws=Existing(availableIpAddressCount=200))
    assert [one.inputs["cidrIpv4"] for one in found if "-clients-" in one.name] == ["172.20.0.0/20"]
