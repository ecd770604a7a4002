"""A load balancer of a team's own is told the addresses that control plane nodes have on AWS."""

from kube_ha.cli.aws import nodes
from kube_ha.cli.aws.session import Aws
from tests.support.aws.stacks import documents
from tests.support.program.stacks import settings_of


def test_they_are_those_that_the_stack_gives_its_machines() -> None:
    machine = next(iter(documents("small-aws").values()))
    members = {one["name"]: one["address"] for one in machine["etcd"]["members"]}
    assert nodes.reserved_addresses(settings_of("small-aws"), {}) == members


def test_in_a_network_that_is_there_already_aws_is_asked(aws: Aws) -> None:
    ec2 = aws.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.20.0.0/20")["Vpc"]["VpcId"]
    subnets = {}
    for number, zone in enumerate(("eu-west-1a", "eu-west-1b", "eu-west-1c")):
        made = ec2.create_subnet(VpcId=vpc, CidrBlock=f"172.20.{number}.0/24", AvailabilityZone=zone)
        subnets[zone] = made["Subnet"]["SubnetId"]
    existing = settings_of("small-aws", network={"existing": {"vpc": vpc, "privateSubnets": subnets}})
    found = nodes.reserved_addresses(existing, {})
    assert found == {f"master-{number}": f"172.20.{number - 1}.16" for number in (1, 2, 3)}
