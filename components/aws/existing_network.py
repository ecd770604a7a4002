"""A network that is there already: its subnets looked at before anything is made, and used instead of our own."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network

import pulumi
from pulumi_aws import ec2

from kube_ha.components.aws import addresses, policies
from kube_ha.components.aws.network import reserve
from kube_ha.components.base import IncompleteNetworkError
from kube_ha.components.inputs import ASSUMED_RANGE
from kube_ha.components.platform_spec import UNKNOWN
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings, SettingsError


@dataclass(frozen=True)
class Subnet:
    """A private subnet, as AWS describes it."""

    id: str
    range: IPv4Network
    table_id: str
    table_arn: str

    @property
    def reserved(self) -> IPv4Network:
        """The ranges of the members' addresses."""
        return addresses.reserved(self.range)


@dataclass(frozen=True, kw_only=True)
class Found:
    """AWS's description of the network that a stack names."""

    named: ExistingNetworkSettings
    range: IPv4Network
    private: Mapping[str, Subnet]
    """Zone → subnet, of the zones that are used."""

    @property
    def reserved(self) -> Mapping[str, IPv4Network]:
        """Zone → where its members have their addresses."""
        return {zone: subnet.reserved for zone, subnet in self.private.items()}


def look(settings: Settings, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> Found:
    """Ask AWS about the network that the settings name.

    Raises:
        SettingsError: a subnet is in another zone or network than named, or too small; or ranges overlap.
    """
    ranges = {"podCidr": settings.network.pod_cidr, "serviceCidr": settings.network.service_cidr}
    vpc = range_of(named, ranges, opts)
    private = {zone: subnet_of(zone, named, opts) for zone in settings.chosen_zones}
    return Found(named=named, range=vpc, private=private)


def assumed(settings: Settings, named: ExistingNetworkSettings) -> Found:
    """Return a typical network, for a preview that cannot look at the real one."""
    private = {
        zone: Subnet(named.private_subnets[zone], block, f"rtb-{UNKNOWN}-{zone}", f"arn:aws:ec2:::{UNKNOWN}-{zone}")
        for zone, block in zip(settings.chosen_zones, ASSUMED_RANGE.subnets(new_prefix=20), strict=False)
    }
    return Found(named=named, range=ASSUMED_RANGE, private=private)


def range_of(
    named: ExistingNetworkSettings, others: Mapping[str, IPv4Network], opts: pulumi.InvokeOptions
) -> IPv4Network:
    """The VPC's, which none of the `others` of the cluster, by setting, overlaps.

    Raises:
        SettingsError: one does.
    """
    vpc = IPv4Network(ec2.get_vpc(id=named.vpc, opts=opts).cidr_block)
    for name, other in others.items():
        if other.overlaps(vpc):
            raise SettingsError(f"kube-ha:network.{name}: {other} overlaps {vpc} of {named.vpc}; choose another.")
    return vpc


def described(zone: str, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> tuple[str, ec2.GetSubnetResult]:
    """The setting that names a zone's private subnet, and what AWS says of it.

    Raises:
        SettingsError: it is in another zone or network.
    """
    setting = f"kube-ha:network.existing.privateSubnets.{zone}"
    found = ec2.get_subnet(id=named.private_subnets[zone], opts=opts)
    if (found.vpc_id, found.availability_zone) != (named.vpc, zone):
        raise SettingsError(f"{setting}: {found.id} is in {found.availability_zone} of {found.vpc_id}; name another.")
    return setting, found


def subnet_of(zone: str, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> Subnet:
    """A zone's private subnet.

    Raises:
        SettingsError: it is not what the settings say, or too small for members.
    """
    setting, found = described(zone, named, opts)
    try:
        table = ec2.get_route_table(subnet_id=found.id, opts=opts)
    except Exception as error:  # The SDK has no narrower class.
        raise IncompleteNetworkError(
            f"{setting}: no route table found for {found.id}; associate one with it ({' '.join(str(error).split())})."
        ) from None
    subnet = Subnet(found.id, IPv4Network(found.cidr_block), table.route_table_id, table.arn)
    try:
        addresses.reserved(subnet.range)
    except ValueError as error:
        raise SettingsError(f"{setting}: {found.id}: {error}.") from None
    return subnet


class ExistingNetwork(pulumi.ComponentResource):
    """`Network` for an existing network: reserves addresses, marks route tables, makes nothing else."""

    vpc_id: pulumi.Output[str]
    machines_cidr: str
    public_subnets: Mapping[str, pulumi.Output[str]]
    private_subnets: Mapping[str, pulumi.Output[str]]
    route_tables: Sequence[pulumi.Output[str]]
    groundwork: Sequence[pulumi.Resource]

    def __init__(self, name: str, found: Found, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:ExistingNetwork", name, None, opts)
        child = pulumi.ResourceOptions(parent=self)
        self.vpc_id = pulumi.Output.from_input(found.named.vpc)
        self.machines_cidr = str(found.range)
        self.private_subnets = {zone: pulumi.Output.from_input(subnet.id) for zone, subnet in found.private.items()}
        self.public_subnets = {
            zone: pulumi.Output.from_input(subnet) for zone, subnet in found.named.public_subnets.items()
        }
        tables = {subnet.table_id: subnet.table_arn for subnet in found.private.values()}
        self.route_tables = [pulumi.Output.from_input(arn) for arn in tables.values()]
        self.groundwork = [reserve(name, zone, one.id, one.reserved, child) for zone, one in found.private.items()]
        # By these the machines find the tables that they write the routes to their pods into.
        marks = {policies.CLUSTER_TAG: name, policies.PODS_TAG: "routed"}
        for number, table in enumerate(tables, 1):
            for key, value in marks.items():
                ec2.Tag(f"{name}-{key.split(':')[1]}-{number}", resource_id=table, key=key, value=value, opts=child)
        self.register_outputs({"vpcId": self.vpc_id})
