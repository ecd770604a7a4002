"""Build each instance's metadata from the emulator's records."""

import json
import threading
from base64 import b64decode
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws

Tree = Mapping[str, str | bytes]
"""Metadata content by path, relative to `/latest/`."""

RENEWAL_MARGIN: Final = timedelta(minutes=15)
"""Time before expiry at which EC2 renews an instance's credentials."""
INTERFACES_PATH: Final = "network/interfaces/macs"


class InstanceMetadata:
    """Source of instance metadata. Values that never change are fetched once for each instance."""

    def __init__(self, aws: Aws) -> None:
        self._aws = aws
        self._static: dict[str, dict[str, str | bytes]] = {}
        self._keys: dict[str, dict[str, Any]] = {}
        self._lock = threading.Lock()

    def __call__(self, instance_id: str) -> Tree:
        with self._lock:
            instance = self._aws("ec2", "describe_instances", InstanceIds=[instance_id])["Reservations"][0][
                "Instances"
            ][0]
            if instance_id not in self._static:
                self._static[instance_id] = self._static_metadata(instance)
            dynamic = {
                **interfaces(instance),
                **tags(instance),
                **self._lifecycle(instance_id),
                **self._credentials(instance),
            }
            return {**self._static[instance_id], **{f"meta-data/{path}": content for path, content in dynamic.items()}}

    def _static_metadata(self, instance: Any) -> dict[str, str | bytes]:
        instance_id, zone, address = (
            instance["InstanceId"],
            instance["Placement"]["AvailabilityZone"],
            instance["PrivateIpAddress"],
        )
        (subnet,) = self._aws("ec2", "describe_subnets", SubnetIds=[instance["SubnetId"]])["Subnets"]
        (vpc,) = self._aws("ec2", "describe_vpcs", VpcIds=[instance["VpcId"]])["Vpcs"]
        mac = instance["NetworkInterfaces"][0]["MacAddress"]
        data = {
            "ami-id": instance["ImageId"],
            "ami-launch-index": str(instance["AmiLaunchIndex"]),
            "block-device-mapping/ami": instance["RootDeviceName"].removeprefix("/dev/"),
            "block-device-mapping/root": instance["RootDeviceName"],
            "hostname": instance["PrivateDnsName"],
            "instance-action": "none",
            "instance-id": instance_id,
            "instance-life-cycle": "on-demand",
            "instance-type": instance["InstanceType"],
            "local-hostname": instance["PrivateDnsName"],
            "local-ipv4": address,
            "mac": mac,
            "placement/availability-zone": zone,
            "placement/availability-zone-id": subnet["AvailabilityZoneId"],
            "placement/region": self._aws.region,
            "profile": "default-hvm",
            "security-groups": "\n".join(group["GroupName"] for group in instance["SecurityGroups"]),
            "services/domain": "amazonaws.com",
            "services/partition": "aws",
            "system": "nitro",
            f"{INTERFACES_PATH}/{mac}/subnet-ipv4-cidr-block": subnet["CidrBlock"],
            f"{INTERFACES_PATH}/{mac}/vpc-ipv4-cidr-block": vpc["CidrBlock"],
            f"{INTERFACES_PATH}/{mac}/vpc-ipv4-cidr-blocks": vpc["CidrBlock"],
        }
        document = {
            "accountId": self._aws.account,
            "architecture": instance["Architecture"],
            "availabilityZone": zone,
            "imageId": instance["ImageId"],
            "instanceId": instance_id,
            "instanceType": instance["InstanceType"],
            "pendingTime": instance["LaunchTime"].strftime("%Y-%m-%dT%H:%M:%SZ"),
            "privateIp": address,
            "region": self._aws.region,
            "version": "2017-09-30",
        }
        tree: dict[str, str | bytes] = {f"meta-data/{path}": content for path, content in data.items()}
        tree["dynamic/instance-identity/document"] = json.dumps(document, indent=2)
        attribute = self._aws("ec2", "describe_instance_attribute", InstanceId=instance_id, Attribute="userData")
        if text := attribute.get("UserData", {}).get("Value"):
            tree["user-data"] = b64decode(text)
        return tree

    def _lifecycle(self, instance_id: str) -> dict[str, str]:
        """Return the target lifecycle state, which changes as soon as the group decides to terminate the instance."""
        response = self._aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[instance_id])
        if not response["AutoScalingInstances"]:
            return {}
        is_terminating = response["AutoScalingInstances"][0]["LifecycleState"].startswith("Terminating")
        return {"autoscaling/target-lifecycle-state": "Terminated" if is_terminating else "InService"}

    def _credentials(self, instance: Any) -> dict[str, str]:
        profile = instance.get("IamInstanceProfile")
        if not profile:
            return {}
        instance_id, now = instance["InstanceId"], datetime.now(UTC)
        keys = self._keys.get(instance_id)
        if keys is None or keys["profile"] != profile["Arn"] or keys["Expiration"] - now < RENEWAL_MARGIN:
            name = profile["Arn"].rsplit("/", 1)[1]
            (role,) = self._aws("iam", "get_instance_profile", InstanceProfileName=name)["InstanceProfile"]["Roles"]
            credentials = self._aws("sts", "assume_role", RoleArn=role["Arn"], RoleSessionName=instance_id)[
                "Credentials"
            ]
            keys = self._keys[instance_id] = {
                **credentials,
                "profile": profile["Arn"],
                "role": role["RoleName"],
                "made": now,
            }
        document = {
            "Code": "Success",
            "LastUpdated": format_timestamp(keys["made"]),
            "Type": "AWS-HMAC",
            "AccessKeyId": keys["AccessKeyId"],
            "SecretAccessKey": keys["SecretAccessKey"],
            "Token": keys["SessionToken"],
            "Expiration": format_timestamp(keys["Expiration"]),
        }
        return {f"iam/security-credentials/{keys['role']}": json.dumps(document, indent=2)}


def interfaces(instance: Any) -> dict[str, str]:
    tree: dict[str, str] = {}
    for interface in instance["NetworkInterfaces"]:
        fields = {
            "device-number": str(interface["Attachment"]["DeviceIndex"]),
            "interface-id": interface["NetworkInterfaceId"],
            "local-hostname": instance["PrivateDnsName"],
            "local-ipv4s": "\n".join(entry["PrivateIpAddress"] for entry in interface["PrivateIpAddresses"]),
            "mac": interface["MacAddress"],
            "owner-id": interface["OwnerId"],
            "security-group-ids": "\n".join(group["GroupId"] for group in interface["Groups"]),
            "security-groups": "\n".join(group["GroupName"] for group in interface["Groups"]),
            "subnet-id": interface["SubnetId"],
            "vpc-id": interface["VpcId"],
        }
        tree |= {f"{INTERFACES_PATH}/{interface['MacAddress']}/{name}": content for name, content in fields.items()}
    return tree


def tags(instance: Any) -> dict[str, str]:
    if instance["MetadataOptions"]["InstanceMetadataTags"] != "enabled":
        return {}
    return {f"tags/instance/{tag['Key']}": tag["Value"] for tag in instance.get("Tags", [])}


def format_timestamp(moment: datetime) -> str:
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
