"""Tests of the control plane node addresses that are given to an external load balancer on AWS."""

from kube_ha.cli.clouds.aws import nodes
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.aws.stacks import documents
from tests.support.program.stacks import settings_of


def test_reserved_addresses_match_the_etcd_member_addresses() -> None:
    machine = next(iter(documents("small-aws").values()))
    members = {member["name"]: member["address"] for member in machine["etcd"]["members"]}
    assert nodes.reserved_addresses(settings_of("small-aws"), {}) == members


def test_addresses_in_an_existing_network_come_from_its_subnets(aws: Aws) -> None:
    ec2 = aws.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.20.0.0/20")["Vpc"]["VpcId"]
    subnets = {}
    for number, zone in enumerate(("eu-west-1a", "eu-west-1b", "eu-west-1c")):
        response = ec2.create_subnet(VpcId=vpc, CidrBlock=f"172.20.{number}.0/24", AvailabilityZone=zone)
        subnets[zone] = response["Subnet"]["SubnetId"]
    existing = settings_of("small-aws", network={"existing": {"vpc": vpc, "privateSubnets": subnets}})
    addresses = nodes.reserved_addresses(existing, {})
    assert addresses == {f"master-{number}": f"172.20.{number - 1}.16" for number in (1, 2, 3)}
