"""A volume and an address are one instance's at a time."""

import pytest
from botocore.exceptions import ClientError

from tests.support.aws.emulator.fixtures import HOOK_SECONDS, Region

ADDRESS = "10.90.0.200"


def port(region: Region, instance: str) -> str:
    return str(region.instance(instance)["NetworkInterfaces"][0]["NetworkInterfaceId"])


def holder(region: Region, address: str) -> list[str]:
    """Network interfaces that an address finds."""
    wanted = [{"Name": "addresses.private-ip-address", "Values": [address, "10.90.0.201"]}]
    found = region.aws("ec2", "describe_network_interfaces", Filters=wanted)["NetworkInterfaces"]
    return [one["NetworkInterfaceId"] for one in found]


def test_a_volume_is_free_when_its_instance_is_terminated_and_not_before(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (old,) = region.states(group)
    volume = region.aws("ec2", "create_volume", AvailabilityZone="eu-west-1a", Size=1)["VolumeId"]
    region.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=old, Device="/dev/sdf")
    region.end(old)
    (new,) = set(region.states(group)) - {old}
    with pytest.raises(ClientError, match=f"VolumeInUse.*{volume}"):
        region.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=new, Device="/dev/sdf")
    region.complete(group, old)
    region.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=new, Device="/dev/sdf")
    (found,) = region.aws("ec2", "describe_volumes", VolumeIds=[volume])["Volumes"]
    assert [attachment["InstanceId"] for attachment in found["Attachments"]] == [new]


def test_an_instance_that_is_gone_may_be_terminated_again(region: Region) -> None:
    (old,) = region.states(region.group())
    for _ in range(2):
        region.aws("ec2", "terminate_instances", InstanceIds=[old])
        assert region.instance(old)["State"]["Name"] == "terminated"


def test_an_address_moves_if_that_is_allowed(region: Region) -> None:
    one, other = (port(region, instance) for instance in region.states(region.group(2)))
    region.aws("ec2", "assign_private_ip_addresses", NetworkInterfaceId=one, PrivateIpAddresses=[ADDRESS])
    assert holder(region, ADDRESS) == [one]
    moved = {"NetworkInterfaceId": other, "PrivateIpAddresses": [ADDRESS]}
    with pytest.raises(ClientError, match="move is not allowed"):
        region.aws("ec2", "assign_private_ip_addresses", **moved)
    region.aws("ec2", "assign_private_ip_addresses", **moved, AllowReassignment=True)
    assert holder(region, ADDRESS) == [other]


def test_an_instances_first_address_stays_with_it(region: Region) -> None:
    one, other = region.states(region.group(2))
    wanted = {
        "NetworkInterfaceId": port(region, other),
        "PrivateIpAddresses": [region.instance(one)["PrivateIpAddress"]],
    }
    with pytest.raises(ClientError, match="move is not allowed"):
        region.aws("ec2", "assign_private_ip_addresses", **wanted, AllowReassignment=True)


def test_a_terminated_instance_has_no_address(region: Region) -> None:
    (old,) = region.states(region.group())
    address, gone = region.instance(old)["PrivateIpAddress"], port(region, old)
    region.aws("ec2", "terminate_instances", InstanceIds=[old])
    assert gone not in holder(region, address), "a successor may have it"


def test_an_instance_without_a_group_takes_its_interface_along_but_not_one_that_was_there(region: Region) -> None:
    subnet = region.subnets[0]
    there = region.aws("ec2", "create_network_interface", SubnetId=subnet)["NetworkInterface"]["NetworkInterfaceId"]
    common = {"ImageId": "ami-0abc", "InstanceType": "m7a.large", "MinCount": 1, "MaxCount": 1}
    for where in ({"SubnetId": subnet}, {"NetworkInterfaces": [{"DeviceIndex": 0, "NetworkInterfaceId": there}]}):
        (made,) = region.aws("ec2", "run_instances", **common, **where)["Instances"]
        own = port(region, made["InstanceId"])
        region.aws("ec2", "terminate_instances", InstanceIds=[made["InstanceId"]])
        left = region.aws("ec2", "describe_network_interfaces")["NetworkInterfaces"]
        assert (own in {one["NetworkInterfaceId"] for one in left}) is (own == there)
