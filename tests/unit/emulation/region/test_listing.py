"""Tests that the emulated region derives its machines from the EC2 API."""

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
    """Return a network ACL for the machine's subnet. Every ACL ends with a deny rule."""
    entries = [{"RuleAction": action} for action in (*actions, "deny")]
    return {"Entries": entries, "Associations": [{"SubnetId": "subnet-1"}]}


ANSWERS: dict[str, Any] = {
    "describe_instances": {
        "Reservations": [{"Instances": [instance("i-1", "running"), instance("i-2", "shutting-down")]}]
    },
    "describe_network_interfaces": {"NetworkInterfaces": [INTERFACE]},
    "describe_subnets": {"Subnets": [{"SubnetId": "subnet-1", "CidrBlock": "10.77.16.0/20"}]},
    "describe_volumes": {"Volumes": [attached("vol-root", "/dev/xvda"), attached("vol-etcd", "/dev/sdf")]},
    # Each zone has a route table, and each table has the route.
    "describe_route_tables": {"RouteTables": [{"Routes": [ROUTE]}, {"Routes": [ROUTE]}]},
    "describe_network_acls": {"NetworkAcls": [acl("allow")]},
}


def test_machine_has_its_current_addresses_volumes_and_routes() -> None:
    aws: Any = lambda service, operation: ANSWERS[operation]  # noqa: E731
    (machine,) = instances(aws)
    assert (machine.id, machine.name, machine.address) == ("i-1", "dev-aws-master-1", "10.77.17.1")
    assert machine.addresses == ("10.77.17.1", "10.77.16.16")
    assert machine.volumes == (Volume("vol-etcd", 20),)
    assert machine.pods == (IPv4Network("10.244.3.0/24"),)
    assert not machine.checks_source
    assert not machine.cut


def test_a_subnet_whose_network_acl_allows_nothing_is_cut_off() -> None:
    answers = {**ANSWERS, "describe_network_acls": {"NetworkAcls": [acl()]}}
    aws: Any = lambda service, operation: answers[operation]  # noqa: E731
    assert [machine.cut for machine in instances(aws)] == [True]
