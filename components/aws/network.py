"""VPC for a control plane on AWS, with one public and one private subnet per zone."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Final

import pulumi
from pulumi_aws import cloudwatch, ec2

from kube_ha.components.aws import policies
from kube_ha.components.aws.addresses import Subnets
from kube_ha.components.aws.roles import create_role

FLOW_LOG_DAYS: Final = 30
"""Retention of VPC flow logs in days.

It equals the retention of audit logs (kube_ha/node/kubernetes/audit.py), so that the two logs can be compared.
"""

SUBNET_ROLES: Final = {"public": "kubernetes.io/role/elb", "private": "kubernetes.io/role/internal-elb"}
"""Tags that Kubernetes controllers use to find subnets for the load balancers of Services."""


@dataclass(frozen=True, kw_only=True)
class NetworkArgs:
    region: str
    cidr: str
    zones: Mapping[str, Subnets]
    single_nat_gateway: bool
    has_members: bool
    endpoints: Sequence[str]
    """AWS services that get an interface endpoint, so that machines keep working without internet access."""
    key_arn: pulumi.Input[str]
    permissions_boundary: str | None = None
    flow_log_role: str | None = None


class Network(pulumi.ComponentResource):
    """VPC with a public and a private subnet in each zone. The cluster's machines get no public IP address.

    A Pulumi dependency on a component waits only for its direct children. The routes are direct children, so dependent
    resources wait for them too.
    """

    vpc_id: pulumi.Output[str]
    machines_cidr: str
    public_subnets: Mapping[str, pulumi.Output[str]]
    """Map from zone to subnet ID."""
    private_subnets: Mapping[str, pulumi.Output[str]]
    """Map from zone to subnet ID."""
    route_tables: Sequence[pulumi.Output[str]]
    """ARNs of the private subnets' route tables, to which machines add pod routes."""
    groundwork: Sequence[pulumi.Resource]
    """Resources that must exist before a load balancer or a VPC endpoint is created in the subnets.

    These are the internet gateway and the IP address reservations for etcd members. A public load balancer needs the
    gateway. The reservations stop AWS from giving an etcd member's address to another resource.
    """

    def __init__(self, name: str, args: NetworkArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        flow_log_policy = policies.to_preview_json(policies.flow_log_policy(policies.UnknownArn()))
        super().__init__("kube-ha:aws:Network", name, {"policy": flow_log_policy}, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        self.vpc = ec2.Vpc(
            name,
            cidr_block=args.cidr,
            enable_dns_support=True,
            enable_dns_hostnames=True,
            tags={"Name": name},
            opts=self.child,
        )
        self.vpc_id, self.machines_cidr = self.vpc.id, args.cidr
        # Remove all rules from the default security group, which applies to resources that specify no group.
        ec2.DefaultSecurityGroup(name, vpc_id=self.vpc_id, opts=self.child)
        public = {zone: self.create_subnet("public", zone, str(ranges.public)) for zone, ranges in args.zones.items()}
        private = {
            zone: self.create_subnet("private", zone, str(ranges.private)) for zone, ranges in args.zones.items()
        }
        reservations = [
            reserve_member_addresses(name, zone, private[zone].id, ranges.reserved, self.child)
            for zone, ranges in args.zones.items()
            if args.has_members
        ]
        self.public_subnets = {zone: subnet.id for zone, subnet in public.items()}
        self.private_subnets = {zone: subnet.id for zone, subnet in private.items()}
        self.gateway = ec2.InternetGateway(name, vpc_id=self.vpc_id, tags={"Name": name}, opts=self.child)
        self.groundwork = [self.gateway, *reservations]
        self.create_public_routes(public)
        tables = self.create_private_routes(public, private)
        self.route_tables = [table.arn for table in tables]
        self.create_s3_endpoint(tables)
        if args.endpoints:
            self.create_interface_endpoints()
        self.create_flow_log()
        self.register_outputs({"vpcId": self.vpc_id})

    def create_subnet(self, kind: str, zone: str, cidr: str) -> ec2.Subnet:
        return ec2.Subnet(
            f"{self.name}-{kind}-{zone}",
            vpc_id=self.vpc_id,
            availability_zone=zone,
            cidr_block=cidr,
            map_public_ip_on_launch=False,
            tags={"Name": f"{self.name}-{kind}-{zone}", SUBNET_ROLES[kind]: "1"},
            opts=pulumi.ResourceOptions(parent=self.vpc),
        )

    def create_public_routes(self, public: Mapping[str, ec2.Subnet]) -> None:
        table = self.create_route_table("public")
        self.create_default_route("public", table, gateway_id=self.gateway.id)
        for zone, subnet in public.items():
            self.associate(f"public-{zone}", table, subnet)

    def create_private_routes(
        self, public: Mapping[str, ec2.Subnet], private: Mapping[str, ec2.Subnet]
    ) -> list[ec2.RouteTable]:
        """Create and return a route table for each private subnet, with a route to a NAT gateway.

        Normally each zone gets its own gateway, so a zone outage does not affect the other zones. If the argument
        `single_nat_gateway` is true, all zones share one gateway.
        """
        zones_with_gateway = list(public)[:1] if self.args.single_nat_gateway else list(public)
        gateways = [self.create_nat_gateway(zone, public[zone]) for zone in zones_with_gateway]
        tables = []
        for number, (zone, subnet) in enumerate(private.items()):
            table = self.create_route_table(f"private-{zone}", {policies.PODS_TAG: "routed"})
            self.create_default_route(f"private-{zone}", table, nat_gateway_id=gateways[number % len(gateways)].id)
            self.associate(f"private-{zone}", table, subnet)
            tables.append(table)
        return tables

    def create_nat_gateway(self, zone: str, subnet: ec2.Subnet) -> ec2.NatGateway:
        address = ec2.Eip(f"{self.name}-{zone}", domain="vpc", tags={"Name": f"{self.name}-{zone}"}, opts=self.child)
        return ec2.NatGateway(
            f"{self.name}-{zone}",
            subnet_id=subnet.id,
            allocation_id=address.allocation_id,
            tags={"Name": f"{self.name}-{zone}"},
            opts=pulumi.ResourceOptions(parent=self, depends_on=[self.gateway]),
        )

    def create_route_table(self, name: str, tags: Mapping[str, str] | None = None) -> ec2.RouteTable:
        # Routes are separate resources, not inline, because machines add pod routes to the same table.
        full_name = f"{self.name}-{name}"
        return ec2.RouteTable(full_name, vpc_id=self.vpc_id, tags={"Name": full_name, **(tags or {})}, opts=self.child)

    def create_default_route(
        self,
        name: str,
        table: ec2.RouteTable,
        gateway_id: pulumi.Input[str] | None = None,
        nat_gateway_id: pulumi.Input[str] | None = None,
    ) -> None:
        ec2.Route(
            f"{self.name}-{name}",
            route_table_id=table.id,
            destination_cidr_block="0.0.0.0/0",
            gateway_id=gateway_id,
            nat_gateway_id=nat_gateway_id,
            opts=self.child,
        )

    def associate(self, name: str, table: ec2.RouteTable, subnet: ec2.Subnet) -> None:
        ec2.RouteTableAssociation(
            f"{self.name}-{name}",
            route_table_id=table.id,
            subnet_id=subnet.id,
            opts=self.child,
        )

    def create_s3_endpoint(self, tables: Sequence[ec2.RouteTable]) -> None:
        """Create the S3 gateway endpoint. Unlike interface endpoints, it is free."""
        ec2.VpcEndpoint(
            f"{self.name}-s3",
            vpc_id=self.vpc_id,
            service_name=f"com.amazonaws.{self.args.region}.s3",
            vpc_endpoint_type="Gateway",
            route_table_ids=[table.id for table in tables],
            tags={"Name": f"{self.name}-s3"},
            opts=self.child,
        )

    def create_interface_endpoints(self) -> None:
        group = ec2.SecurityGroup(
            f"{self.name}-endpoints",
            vpc_id=self.vpc_id,
            description="kube-ha: private endpoints of AWS services",
            ingress=[
                ec2.SecurityGroupIngressArgs(
                    protocol="tcp",
                    from_port=443,
                    to_port=443,
                    cidr_blocks=[self.args.cidr],
                    description="machines of the VPC",
                )
            ],
            tags={"Name": f"{self.name}-endpoints"},
            opts=self.child,
        )
        for service in self.args.endpoints:
            ec2.VpcEndpoint(
                f"{self.name}-{service}",
                vpc_id=self.vpc_id,
                service_name=f"com.amazonaws.{self.args.region}.{service}",
                vpc_endpoint_type="Interface",
                private_dns_enabled=True,
                subnet_ids=list(self.private_subnets.values()),
                security_group_ids=[group.id],
                tags={"Name": f"{self.name}-{service}"},
                opts=pulumi.ResourceOptions(parent=self, depends_on=self.groundwork),
            )

    def create_flow_log(self) -> None:
        logs = cloudwatch.LogGroup(
            f"{self.name}-flow", retention_in_days=FLOW_LOG_DAYS, kms_key_id=self.args.key_arn, opts=self.child
        )
        role, _ = create_role(
            f"{self.name}-flow",
            policies.trust_policy("vpc-flow-logs.amazonaws.com"),
            (),
            "",
            self.child,
            own=self.args.flow_log_role,
            policy=policies.flow_log_policy(logs.arn),
            boundary=self.args.permissions_boundary,
        )
        ec2.FlowLog(
            f"{self.name}-flow",
            vpc_id=self.vpc_id,
            traffic_type="ALL",
            log_destination_type="cloud-watch-logs",
            log_destination=logs.arn,
            iam_role_arn=role.arn,
            # Use the shortest interval. The default of ten minutes is longer than a typical outage.
            max_aggregation_interval=60,
            tags={"Name": self.name},
            opts=self.child,
        )


def reserve_member_addresses(
    name: str, zone: str, subnet_id: pulumi.Input[str], block: IPv4Network, opts: pulumi.ResourceOptions
) -> ec2.SubnetCidrReservation:
    return ec2.SubnetCidrReservation(
        f"{name}-members-{zone}",
        subnet_id=subnet_id,
        cidr_block=str(block),
        reservation_type="explicit",
        description="kube-ha: etcd members take these by number",
        opts=opts,
    )
