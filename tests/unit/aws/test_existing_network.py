"""A stack that goes into a network that is there already: it makes none, and looks before it makes anything."""

from typing import Any

import pulumi
import pytest

from tests.support.aws.existing_network import SUBNETS, ZONES, Existing
from tests.support.aws.stacks import Aws, machine_documents, register
from tests.support.program.recorder import Registration, inputs_of
from tests.support.program.stacks import settings_of


def made(aws: Aws | None = None, **network: Any) -> list[Registration]:
    """Of prod-aws, in that network."""
    settings = settings_of("prod-aws", network={"existing": {"vpc": "vpc-1", "privateSubnets": SUBNETS}, **network})
    return register("prod-aws", settings, aws=aws or Existing())


@pytest.fixture(scope="module")
def found() -> list[Registration]:
    return made()


def test_no_network_is_made(found: list[Registration]) -> None:
    own = {"ec2/vpc:Vpc", "ec2/subnet:Subnet", "ec2/natGateway:NatGateway", "ec2/routeTable:RouteTable", "ec2/eip:Eip"}
    assert not {one.type for one in found} & {f"aws:{kind}" for kind in own}


def test_machines_and_load_balancer_are_in_its_subnets(found: list[Registration]) -> None:
    groups = inputs_of(found, "autoscaling/group:Group")
    assert sorted(groups["prod-aws-masters"]["vpcZoneIdentifiers"]) == sorted(SUBNETS.values())
    (balancer,) = inputs_of(found, "lb/loadBalancer:LoadBalancer").values()
    assert sorted(balancer["subnets"]) == sorted(SUBNETS.values())
    assert {one["vpcId"] for one in inputs_of(found, "ec2/securityGroup:SecurityGroup").values()} == {"vpc-1"}


def test_members_have_reserved_addresses_of_its_subnets(found: list[Registration]) -> None:
    reserved = {one["subnetId"]: one["cidrBlock"] for one in inputs_of(found, "SubnetCidrReservation").values()}
    assert reserved == {"subnet-a": "172.20.0.16/28", "subnet-b": "172.20.1.16/28", "subnet-c": "172.20.2.16/28"}
    addresses = [machine["address"] for machine in machine_documents(found).values() if machine["role"] == "member"]
    assert sorted(addresses) == ["172.20.0.16", "172.20.0.17", "172.20.1.16", "172.20.1.17", "172.20.2.16"]


def test_machines_find_its_route_tables_and_may_write_to_them_alone(found: list[Registration]) -> None:
    tags = {(one["resourceId"], one["key"], one["value"]) for one in inputs_of(found, "ec2/tag:Tag").values()}
    tables = ("rtb-1", "rtb-2")
    assert tags == {
        *((table, "kube-ha:cluster", "prod-aws") for table in tables),
        *((table, "kube-ha:pods", "routed") for table in tables),
    }
    policy = inputs_of(found, "iam/rolePolicy:RolePolicy")["prod-aws-master"]["policy"]
    assert all(f"route-table/{table}" in policy for table in tables)


def test_its_own_range_is_let_in(found: list[Registration]) -> None:
    rules = inputs_of(found, "vpc/securityGroupIngressRule:SecurityGroupIngressRule")
    assert rules["prod-aws-load-balancer-clients-172.20.0.0/20"]["cidrIpv4"] == "172.20.0.0/20"


@pytest.mark.parametrize(
    ("changed", "says"),
    [
        ({"availabilityZone": "eu-west-1c"}, r"privateSubnets.eu-west-1a: subnet-a is in eu-west-1c of vpc-1"),
        ({"vpcId": "vpc-2"}, r"subnet-a is in eu-west-1a of vpc-2; choose a subnet in this zone and VPC"),
        ({"cidrBlock": "172.20.0.0/28"}, r"172.20.0.0/28 is too small for etcd members; use a /27 or larger"),
    ],
)
def test_a_subnet_that_does_not_fit_is_refused_before_anything_is_made(changed: dict[str, str], says: str) -> None:
    with pytest.raises(pulumi.RunError, match=says):
        made(Existing(**changed))


def test_pods_may_not_have_addresses_of_the_network() -> None:
    with pytest.raises(pulumi.RunError, match=r"network.podCidr: 172.20.0.0/16 overlaps 172.20.0.0/20 of vpc-1"):
        made(podCidr="172.20.0.0/16")


def test_the_load_balancer_takes_no_address_before_those_of_members_are_reserved(found: list[Registration]) -> None:
    (balancer,) = (one for one in found if one.type == "aws:lb/loadBalancer:LoadBalancer")
    assert sum(":SubnetCidrReservation::" in urn for urn in balancer.dependencies) == len(ZONES)
