"""Your own network: a VPC with a private subnet in each zone, each with a NAT gateway."""

import pulumi
import pulumi_aws as aws

ZONES = ("eu-west-1a", "eu-west-1b", "eu-west-1c")


def make_network(name: str, provider: aws.Provider) -> tuple[aws.ec2.Vpc, dict[str, pulumi.Output[str]]]:
    """Return the VPC, and the private subnets' IDs by zone."""
    opts = pulumi.ResourceOptions(provider=provider)
    vpc = aws.ec2.Vpc(name, cidr_block="10.20.0.0/16", enable_dns_hostnames=True, enable_dns_support=True, opts=opts)

    def subnet(label: str, zone: str, cidr: str, **target: pulumi.Output[str]) -> pulumi.Output[str]:
        """Return a subnet's ID, which resolves once its route to the internet works."""
        resource = aws.ec2.Subnet(label, vpc_id=vpc.id, availability_zone=zone, cidr_block=cidr, opts=opts)
        table = aws.ec2.RouteTable(label, vpc_id=vpc.id, opts=opts)
        route = aws.ec2.Route(label, route_table_id=table.id, destination_cidr_block="0.0.0.0/0", opts=opts, **target)
        link = aws.ec2.RouteTableAssociation(label, subnet_id=resource.id, route_table_id=table.id, opts=opts)
        return pulumi.Output.all(resource.id, route.id, link.id).apply(lambda ids: str(ids[0]))

    gateway = aws.ec2.InternetGateway(name, vpc_id=vpc.id, opts=opts)
    subnets = {}
    for number, zone in enumerate(ZONES, 1):
        label = f"{name}-{zone}"
        public = subnet(f"{label}-public", zone, f"10.20.{number}.0/24", gateway_id=gateway.id)
        address = aws.ec2.Eip(label, domain="vpc", opts=opts)
        nat = aws.ec2.NatGateway(label, subnet_id=public, allocation_id=address.allocation_id, opts=opts)
        subnets[zone] = subnet(label, zone, f"10.20.{16 * number}.0/20", nat_gateway_id=nat.id)
    return vpc, subnets
