"""The agent's AWS lookups find only its own cluster's resources, even if others share an address or name."""

import time
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import boto3
import pytest
from botocore.exceptions import ClientError
from moto import mock_aws

from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.clouds import aws_network, ec2_metadata
from kube_ha.node.clouds.aws import Aws
from kube_ha.node.clouds.aws_routes import PodRoutes

OWN = {"kube-ha:cluster": "prod-aws", "kube-ha:pods": "routed"}
ADDRESS = "10.77.0.20"


@pytest.fixture(autouse=True)
def nobodys_credentials(monkeypatch: pytest.MonkeyPatch) -> None:
    """Set dummy credentials. Without credentials, the SDK would query the test host's metadata service."""
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "testing")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setattr(boto3, "DEFAULT_SESSION", None)


@pytest.fixture
def ec2() -> Iterator[Any]:
    """An EC2 client for an empty account."""
    with mock_aws():
        yield boto3.client("ec2", region_name="eu-west-1")


def create_network(ec2: Any, tags: dict[str, str]) -> str:
    """Create a VPC with a route table and a network interface at `ADDRESS`. Return the interface's ID."""
    vpc = ec2.create_vpc(CidrBlock="10.77.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.77.0.0/20")["Subnet"]["SubnetId"]
    ec2.create_route_table(VpcId=vpc, TagSpecifications=tagged("route-table", tags))
    interface = ec2.create_network_interface(SubnetId=subnet, PrivateIpAddress=ADDRESS)["NetworkInterface"]
    return str(interface["NetworkInterfaceId"])


def tagged(kind: str, tags: dict[str, str]) -> list[dict[str, Any]]:
    return [{"ResourceType": kind, "Tags": [{"Key": key, "Value": value} for key, value in tags.items()]}]


def test_interface_is_found_in_the_cluster_vpc_when_vpcs_overlap(ec2: Any) -> None:
    others, own, more = (create_network(ec2, tags) for tags in ({}, OWN, {**OWN, "kube-ha:cluster": "small-aws"}))
    assert PodRoutes(ec2, OWN).interface_of(ADDRESS) == own not in {others, more}


def test_no_interface_is_found_without_a_cluster_vpc(ec2: Any) -> None:
    create_network(ec2, {})
    with pytest.raises(CloudError, match="no route table matches"):
        PodRoutes(ec2, OWN).interface_of(ADDRESS)


def test_pod_routes_need_no_tags_if_the_bucket_names_the_tables(ec2: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    create_network(ec2, {"owner": "network"})
    (table,) = ec2.describe_route_tables(Filters=[{"Name": "tag:owner", "Values": ["network"]}])["RouteTables"]
    metadata = {"tags/instance/kube-ha:cluster": "prod-aws", "placement/region": "eu-west-1"}
    monkeypatch.setattr(ec2_metadata.Metadata, "__call__", lambda _, path: metadata[path])
    stack = size.Size(masters=3, route_tables=(table["RouteTableId"],))
    monkeypatch.setattr(Aws, "get", Mock(side_effect=[(stack.encode(), ""), CloudError("S3 is down")]))
    cloud = Aws("bucket")
    cloud.route("10.244.1.0/24", ADDRESS)
    assert cloud.routes() == {"10.244.1.0/24": ADDRESS}


def test_volume_of_an_earlier_stack_with_the_same_name_is_ignored(ec2: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    def volume(**tags: str) -> str:
        named = {"kube-ha:cluster": "prod-aws", "kube-ha:machine": "master-1", **tags}
        wanted = {"AvailabilityZone": "eu-west-1a", "Size": 8, "TagSpecifications": tagged("volume", named)}
        return str(ec2.create_volume(**wanted)["VolumeId"])

    volume(**{"kube-ha:uid": "old"})
    own = volume(**{"kube-ha:uid": "u1"})
    metadata = {
        "tags/instance/kube-ha:cluster": "prod-aws", "tags/instance/kube-ha:machine": "master-1",
        "tags/instance/kube-ha:uid": "u1", "placement/availability-zone": "eu-west-1a", "placement/region": "eu-west-1",
    }  # fmt: skip
    cloud = Aws("bucket")
    monkeypatch.setattr(ec2_metadata.Metadata, "__call__", lambda _, path: metadata[path])
    assert cloud._volume()["VolumeId"] == own


def test_member_takes_its_address_after_a_reboot_while_ec2_is_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    interface = "network/interfaces/macs/02:00:00:00:00:05"
    metadata = {
        "mac": "02:00:00:00:00:05", f"{interface}/subnet-ipv4-cidr-block": "10.77.0.0/20",
        f"{interface}/local-ipv4s": f"10.77.0.9\n{ADDRESS}", "placement/region": "eu-west-1",
    }  # fmt: skip
    monkeypatch.setattr(ec2_metadata.Metadata, "__call__", lambda _, path: metadata[path])
    monkeypatch.setattr(aws_network, "device_of", lambda _: "ens5")
    # Nothing listens on this port.
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    commands: list[list[str]] = []
    Aws("bucket", run=lambda command: commands.append(list(command))).take_address(ADDRESS)
    assert any(command[:3] == ["ip", "address", "replace"] for command in commands)


def test_error_for_an_unreachable_service_does_not_change_between_calls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ec2_metadata.Metadata, "__call__", lambda *_: "eu-west-1")
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    cloud, errors = Aws("bucket"), []
    for _ in range(4):
        with pytest.raises(CloudError) as raised:
            cloud.get("record.json")
        errors.append(str(raised.value))
        time.sleep(0.11)
    assert "record.json: S3 is not responding" in errors[1]
    assert len(set(errors[1:])) == 1


def test_lifecycle_action_is_retried_while_the_load_balancer_drains(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A Network Load Balancer takes two minutes or more to drain, however short its deregistration delay is."""
    answers = [*["ValidationError"] * 180, "Success"]
    slept: list[float] = []

    class Group:
        """Fake Auto Scaling client that fails until the load balancer has drained the machine."""

        def describe_lifecycle_hooks(self, **_: str) -> dict[str, Any]:
            return {
                "LifecycleHooks": [
                    {"LifecycleHookName": "leave", "LifecycleTransition": "autoscaling:EC2_INSTANCE_TERMINATING"}
                ]
            }

        def complete_lifecycle_action(self, **_: str) -> None:
            if (code := answers.pop(0)) != "Success":
                message = "No active Lifecycle Action found with instance ID i-1"
                raise ClientError({"Error": {"Code": code, "Message": message}}, "CompleteLifecycleAction")

    monkeypatch.setattr(ec2_metadata.Metadata, "__call__", lambda *_: "i-1")
    monkeypatch.setattr(Aws, "_group", lambda *_: {"AutoScalingGroupName": "master-1"})
    monkeypatch.setattr(Aws, "_autoscaling", Group())
    monkeypatch.setattr(time, "sleep", slept.append)
    monkeypatch.setattr(time, "monotonic", lambda: sum(slept))
    Aws("bucket").let_go()
    assert answers == []
