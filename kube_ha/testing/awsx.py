"""Mock of `awsx.ec2.Vpc`, whose children only its plugin can create."""

from ipaddress import IPv4Network
from typing import Final

from kube_ha.testing import aws
from kube_ha.testing.resources import Inventory, Properties, Resource

VPC: Final = "awsx:ec2:Vpc"


def create_vpc(name: str, inputs: Properties, provider: Properties, existing: Inventory) -> Properties:
    """Add a VPC and its subnets to `existing`, and return their IDs as the component's outputs."""

    def add(type_: str, label: str, **properties: str) -> str:
        id_, _ = aws.create(type_, label, properties, provider)
        existing.append(Resource(type_, label, id_, properties, properties))
        return id_

    network = IPv4Network(inputs.get("cidrBlock", "10.0.0.0/16"))
    zones = (
        inputs.get("availabilityZoneNames") or aws.zones(provider)[: int(inputs.get("numberOfAvailabilityZones", 3))]
    )
    kinds = [spec["type"].lower() for spec in inputs.get("subnetSpecs", ())] or ["private", "public"]
    blocks = network.subnets((len(zones) * len(kinds)).bit_length())
    vpc = add("aws:ec2/vpc:Vpc", name, cidrBlock=str(network))
    subnets = {
        f"{kind}SubnetIds": [
            add(
                "aws:ec2/subnet:Subnet",
                f"{name}-{kind}-{number}",
                vpcId=vpc,
                availabilityZone=zone,
                cidrBlock=str(next(blocks)),
            )
            for number, zone in enumerate(zones * kinds.count(kind), 1)
        ]
        for kind in ("private", "public", "isolated")
    }
    return {"vpcId": vpc, **subnets}
