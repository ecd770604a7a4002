"""A region's machines are what EC2 lists, and nothing else."""

from ipaddress import IPv4Network
from typing import Any

from tests.emulation.runs.region.listing import Volume, instances

INTERFACE = {
    "NetworkInterfaceId": "eni-1",
    "MacAddress": "02:00:00:00:00:01",
    "PrivateIpAddresses": [{"PrivateIpAddress": "10.77.17.1"}, {"PrivateIpAddress": "10.77.16.16"}],
    "Groups": [{"GroupId": "sg-1"}],
    "SourceDestCheck": False,
}
ROUTE = {"DestinationCidrBlock": "10.244.3.0/24", "NetworkInterfaceId": "eni-1"}


def instance(identity: str, state: str) -> dict[str, Any]:
    return {
        "InstanceId": identity,
        "State": {"Name": state},
        "PrivateIpAddress": "10.77.17.1",
        "SubnetId": "subnet-1",
        "RootDeviceName": "/dev/xvda",
        "Tags": [{"Key": "Name", "Value": "dev-aws-master-1"}],
        "NetworkInterfaces": [{"NetworkInterfaceId": "eni-1"}],
    }


def attached(volume: str, device: str) -> dict[str, Any]:
    return {"VolumeId": volume, "Size": 20, "Attachments": [{"InstanceId": "i-1", "Device": device}]}


def acl(*actions: str) -> dict[str, Any]:
    """A network ACL of the machine's subnet, which ends with a denial as all do."""
    entries = [{"RuleAction": action} for action in (*actions, "deny")]
    return {"Entries": entries, "Associations": [{"SubnetId": "subnet-1"}]}


ANSWERS: dict[str, Any] = {
    "describe_instances": {
        "Reservations": [{"Instances": [instance("i-1", "running"), instance("i-2", "shutting-down")]}]
    },
    "describe_network_interfaces": {"NetworkInterfaces": [INTERFACE]},
    "describe_subnets": {"Subnets": [{"SubnetId": "subnet-1", "CidrBlock": "10.77.16.0/20"}]},
    "describe_volumes": {"Volumes": [attached("vol-root", "/dev/xvda"), attached("vol-etcd", "/dev/sdf")]},
    # Every zone has a table, and the route is in each.
    "describe_route_tables": {"RouteTables": [{"Routes": [ROUTE]}, {"Routes": [ROUTE]}]},
    "describe_network_acls": {"NetworkAcls": [acl("allow")]},
}


def test_a_machine_has_the_addresses_volumes_and_routes_that_are_its_own_now() -> None:
    aws: Any = lambda service, operation: ANSWERS[operation]  # noqa: E731
    (found,) = instances(aws)
    assert (found.id, found.name, found.address) == ("i-1", "dev-aws-master-1", "10.77.17.1")
    assert found.addresses == ("10.77.17.1", "10.77.16.16")
    assert found.volumes == (Volume("vol-etcd", 20),)
    assert found.pods == (IPv4Network("10.244.3.0/24"),)
    assert not found.checks_source
    assert not found.cut


def test_a_subnet_whose_network_acl_allows_nothing_is_cut_off() -> None:
    answers = {**ANSWERS, "describe_network_acls": {"NetworkAcls": [acl()]}}
    aws: Any = lambda service, operation: answers[operation]  # noqa: E731
    assert [one.cut for one in instances(aws)] == [True]
