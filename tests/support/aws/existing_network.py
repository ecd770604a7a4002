"""Mocks of an AWS account that already has a VPC with three subnets."""

from typing import Any

from tests.support.aws.stacks import Aws

ZONES = ("eu-west-1a", "eu-west-1b", "eu-west-1c")
SUBNETS = {zone: f"subnet-{zone[-1]}" for zone in ZONES}
RANGES = {"subnet-a": "172.20.0.0/24", "subnet-b": "172.20.1.0/24", "subnet-c": "172.20.2.0/27"}


class AwsWithExistingVpc(Aws):
    """An AWS account with an existing VPC. `changed` overrides attributes of its subnets."""

    def __init__(self, **changed: object) -> None:
        super().__init__()
        ids = {subnet: zone for zone, subnet in SUBNETS.items()}

        def subnet(given: dict[str, Any]) -> dict[str, Any]:
            identity = given["id"]
            described = {"cidrBlock": RANGES[identity], "availabilityZone": ids[identity], "vpcId": "vpc-1"}
            return {"id": identity, "availableIpAddressCount": 200, **described, **changed}

        def table(given: dict[str, Any]) -> dict[str, Any]:
            # Two zones share a route table.
            name = "rtb-1" if given["subnetId"] in ("subnet-a", "subnet-b") else "rtb-2"
            return {"routeTableId": name, "arn": f"arn:aws:ec2:::route-table/{name}"}

        self.answers |= {
            "aws:ec2/getVpc:getVpc": {"id": "vpc-1", "cidrBlock": "172.20.0.0/20"},
            "aws:ec2/getSubnet:getSubnet": subnet,
            "aws:ec2/getRouteTable:getRouteTable": table,
        }
