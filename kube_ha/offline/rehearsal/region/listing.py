"""EC2's resources, as far as they affect machines."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from ipaddress import IPv4Network
from typing import Any

from kube_ha.components.aws.policies import ROLE_TAG
from kube_ha.offline.plugins.aws.connection import Aws

PRESENT = ("running", "pending")
"""States of instances that have power."""


@dataclass(frozen=True)
class Volume:
    """A disk beside the root, attached to an instance."""

    id: str
    gib: int


@dataclass(frozen=True)
class Instance:
    """A machine with its one network interface."""

    id: str
    name: str
    mac: str
    address: str
    """The one that it gets by DHCP."""
    addresses: tuple[str, ...]
    """All that are assigned to it now."""
    subnet: IPv4Network
    security_groups: tuple[str, ...]
    checks_source: bool
    """Whether packets are dropped that neither come from it nor go to it."""
    pods: tuple[IPv4Network, ...]
    """The ranges that the VPC's route tables send to it."""
    volumes: tuple[Volume, ...]
    worker: bool = False
    """Whether it has no role in the control plane."""
    cut: bool = False
    """Whether its subnet's network ACL lets nothing through, as a drill has it that cuts a zone."""


@dataclass(frozen=True)
class LoadBalancer:
    """A network load balancer; its addresses are the last usable ones of its subnets."""

    arn: str
    name: str
    addresses: tuple[str, ...]
    security_groups: tuple[str, ...]


@dataclass(frozen=True)
class Surroundings:
    """Resources that change rarely: security groups, load balancers, and names."""

    groups: Sequence[Mapping[str, Any]]
    """Security groups, as EC2 describes them."""
    prefix_lists: Mapping[str, Sequence[str]]
    balancers: Sequence[LoadBalancer]
    names: Mapping[str, Sequence[str]]
    """Name → addresses, of private zones and load balancers."""


def instances(aws: Aws) -> list[Instance]:
    """The instances that have power."""
    reservations = aws("ec2", "describe_instances")["Reservations"]
    running = [
        found
        for reservation in reservations
        for found in reservation["Instances"]
        if found["State"]["Name"] in PRESENT and found.get("NetworkInterfaces")
    ]
    if not running:
        return []
    interfaces = {
        one["NetworkInterfaceId"]: one for one in aws("ec2", "describe_network_interfaces")["NetworkInterfaces"]
    }
    subnets = {one["SubnetId"]: IPv4Network(one["CidrBlock"]) for one in aws("ec2", "describe_subnets")["Subnets"]}
    volumes = aws("ec2", "describe_volumes")["Volumes"]
    routes = routed(aws("ec2", "describe_route_tables")["RouteTables"])
    cut = closed(aws("ec2", "describe_network_acls")["NetworkAcls"])
    return [
        replace(instance(found, interfaces, subnets, volumes, routes), cut=found["SubnetId"] in cut)
        for found in running
    ]


def closed(acls: Iterable[Mapping[str, Any]]) -> set[str]:
    """Subnets whose network ACL allows nothing."""
    nothing = (acl for acl in acls if all(entry["RuleAction"] == "deny" for entry in acl["Entries"]))
    return {association["SubnetId"] for acl in nothing for association in acl["Associations"]}


def instance(
    found: Mapping[str, Any],
    interfaces: Mapping[str, Mapping[str, Any]],
    subnets: Mapping[str, IPv4Network],
    volumes: Iterable[Mapping[str, Any]],
    routes: Mapping[str, Sequence[IPv4Network]],
) -> Instance:
    """One of EC2's entries, with what others say of it."""
    identity, interface = found["InstanceId"], found["NetworkInterfaces"][0]["NetworkInterfaceId"]
    about = interfaces[interface]
    tags = {tag["Key"]: tag["Value"] for tag in found.get("Tags", ())}
    return Instance(
        id=identity,
        name=tags.get("Name", identity),
        mac=about["MacAddress"],
        address=found["PrivateIpAddress"],
        addresses=tuple(entry["PrivateIpAddress"] for entry in about["PrivateIpAddresses"]),
        subnet=subnets[found["SubnetId"]],
        security_groups=tuple(sorted(group["GroupId"] for group in about["Groups"])),
        checks_source=about.get("SourceDestCheck", True),
        pods=tuple(routes.get(interface, ())),
        volumes=tuple(attached(identity, found.get("RootDeviceName", ""), volumes)),
        worker=ROLE_TAG not in tags,
    )


def attached(identity: str, root: str, volumes: Iterable[Mapping[str, Any]]) -> Iterable[Volume]:
    """The volumes of an instance but its root's."""
    for volume in volumes:
        for attachment in volume.get("Attachments", ()):
            if attachment["InstanceId"] == identity and attachment["Device"] not in ("/dev/xvda", root):
                yield Volume(volume["VolumeId"], volume["Size"])


def routed(tables: Iterable[Mapping[str, Any]]) -> dict[str, list[IPv4Network]]:
    """Network interface → what route tables send to it."""
    found: dict[str, list[IPv4Network]] = {}
    for table in tables:
        for route in table["Routes"]:
            if route.get("NetworkInterfaceId") and route.get("DestinationCidrBlock"):
                cidrs = found.setdefault(route["NetworkInterfaceId"], [])
                if (cidr := IPv4Network(route["DestinationCidrBlock"])) not in cidrs:
                    cidrs.append(cidr)
    return found


def surroundings(aws: Aws) -> Surroundings:
    """Everything around the machines."""
    subnets = {one["SubnetId"]: IPv4Network(one["CidrBlock"]) for one in aws("ec2", "describe_subnets")["Subnets"]}
    balancers = [
        LoadBalancer(
            arn=found["LoadBalancerArn"],
            name=found["DNSName"],
            addresses=tuple(str(subnets[zone["SubnetId"]][-2]) for zone in found["AvailabilityZones"]),
            security_groups=tuple(found.get("SecurityGroups", ())),
        )
        for found in aws("elbv2", "describe_load_balancers")["LoadBalancers"]
    ]
    known = {balancer.name: balancer.addresses for balancer in balancers}
    return Surroundings(
        groups=aws("ec2", "describe_security_groups")["SecurityGroups"],
        prefix_lists=prefix_lists(aws),
        balancers=balancers,
        names={**known, **zone_names(aws, known)},
    )


def prefix_lists(aws: Aws) -> dict[str, list[str]]:
    """Prefix list → its ranges."""
    found = {}
    for one in aws("ec2", "describe_managed_prefix_lists")["PrefixLists"]:
        entries = aws("ec2", "get_managed_prefix_list_entries", PrefixListId=one["PrefixListId"])["Entries"]
        found[one["PrefixListId"]] = [entry["Cidr"] for entry in entries]
    return found


def zone_names(aws: Aws, known: Mapping[str, tuple[str, ...]]) -> dict[str, tuple[str, ...]]:
    """The names of private zones; an alias has the addresses of whoever is `known` by its target."""
    found: dict[str, tuple[str, ...]] = {}
    for zone in aws("route53", "list_hosted_zones")["HostedZones"]:
        for record in aws("route53", "list_resource_record_sets", HostedZoneId=zone["Id"])["ResourceRecordSets"]:
            if record["Type"] == "A":
                alias = record.get("AliasTarget", {}).get("DNSName", "").rstrip(".")
                addresses = tuple(entry["Value"] for entry in record.get("ResourceRecords", ()))
                found[record["Name"].rstrip(".")] = known.get(alias, ()) if alias else addresses
    return found
