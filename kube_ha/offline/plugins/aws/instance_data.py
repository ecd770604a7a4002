"""Builds each instance's metadata from the emulator's records."""

import json
import threading
from base64 import b64decode
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws

Tree = Mapping[str, str | bytes]
"""Metadata content by path, relative to `/latest/`."""

RENEWED_BEFORE: Final = timedelta(minutes=15)
"""Time before expiry at which EC2 renews an instance's credentials."""
PORTS: Final = "network/interfaces/macs"


class Records:
    """Source of instance metadata. Values that never change are fetched once for each instance."""

    def __init__(self, aws: Aws) -> None:
        self._aws = aws
        self._fixed: dict[str, dict[str, str | bytes]] = {}
        self._keys: dict[str, dict[str, Any]] = {}
        self._turn = threading.Lock()

    def __call__(self, identity: str) -> Tree:
        with self._turn:
            instance = self._aws("ec2", "describe_instances", InstanceIds=[identity])["Reservations"][0]["Instances"][0]
            if identity not in self._fixed:
                self._fixed[identity] = self._unchanging(instance)
            dynamic = {
                **interfaces(instance),
                **tags(instance),
                **self._lifecycle(identity),
                **self._credentials(instance),
            }
            return {**self._fixed[identity], **{f"meta-data/{path}": content for path, content in dynamic.items()}}

    def _unchanging(self, found: Any) -> dict[str, str | bytes]:
        instance_id, zone, address = (
            found["InstanceId"],
            found["Placement"]["AvailabilityZone"],
            found["PrivateIpAddress"],
        )
        (subnet,) = self._aws("ec2", "describe_subnets", SubnetIds=[found["SubnetId"]])["Subnets"]
        (vpc,) = self._aws("ec2", "describe_vpcs", VpcIds=[found["VpcId"]])["Vpcs"]
        mac = found["NetworkInterfaces"][0]["MacAddress"]
        data = {
            "ami-id": found["ImageId"],
            "ami-launch-index": str(found["AmiLaunchIndex"]),
            "block-device-mapping/ami": found["RootDeviceName"].removeprefix("/dev/"),
            "block-device-mapping/root": found["RootDeviceName"],
            "hostname": found["PrivateDnsName"],
            "instance-action": "none",
            "instance-id": instance_id,
            "instance-life-cycle": "on-demand",
            "instance-type": found["InstanceType"],
            "local-hostname": found["PrivateDnsName"],
            "local-ipv4": address,
            "mac": mac,
            "placement/availability-zone": zone,
            "placement/availability-zone-id": subnet["AvailabilityZoneId"],
            "placement/region": self._aws.region,
            "profile": "default-hvm",
            "security-groups": "\n".join(group["GroupName"] for group in found["SecurityGroups"]),
            "services/domain": "amazonaws.com",
            "services/partition": "aws",
            "system": "nitro",
            f"{PORTS}/{mac}/subnet-ipv4-cidr-block": subnet["CidrBlock"],
            f"{PORTS}/{mac}/vpc-ipv4-cidr-block": vpc["CidrBlock"],
            f"{PORTS}/{mac}/vpc-ipv4-cidr-blocks": vpc["CidrBlock"],
        }
        document = {
            "accountId": self._aws.account,
            "architecture": found["Architecture"],
            "availabilityZone": zone,
            "imageId": found["ImageId"],
            "instanceId": instance_id,
            "instanceType": found["InstanceType"],
            "pendingTime": found["LaunchTime"].strftime("%Y-%m-%dT%H:%M:%SZ"),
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

    def _lifecycle(self, identity: str) -> dict[str, str]:
        """Return the target lifecycle state, which changes as soon as the group decides to terminate the instance."""
        response = self._aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[identity])
        if not response["AutoScalingInstances"]:
            return {}
        is_terminating = response["AutoScalingInstances"][0]["LifecycleState"].startswith("Terminating")
        return {"autoscaling/target-lifecycle-state": "Terminated" if is_terminating else "InService"}

    def _credentials(self, found: Any) -> dict[str, str]:
        """Return credentials for the instance profile's role, and renew them before they expire."""
        profile = found.get("IamInstanceProfile")
        if not profile:
            return {}
        instance_id, now = found["InstanceId"], datetime.now(UTC)
        keys = self._keys.get(instance_id)
        if keys is None or keys["profile"] != profile["Arn"] or keys["Expiration"] - now < RENEWED_BEFORE:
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
            "LastUpdated": stamp(keys["made"]),
            "Type": "AWS-HMAC",
            "AccessKeyId": keys["AccessKeyId"],
            "SecretAccessKey": keys["SecretAccessKey"],
            "Token": keys["SessionToken"],
            "Expiration": stamp(keys["Expiration"]),
        }
        return {f"iam/security-credentials/{keys['role']}": json.dumps(document, indent=2)}


def interfaces(found: Any) -> dict[str, str]:
    tree: dict[str, str] = {}
    for interface in found["NetworkInterfaces"]:
        fields = {
            "device-number": str(interface["Attachment"]["DeviceIndex"]),
            "interface-id": interface["NetworkInterfaceId"],
            "local-hostname": found["PrivateDnsName"],
            "local-ipv4s": "\n".join(entry["PrivateIpAddress"] for entry in interface["PrivateIpAddresses"]),
            "mac": interface["MacAddress"],
            "owner-id": interface["OwnerId"],
            "security-group-ids": "\n".join(group["GroupId"] for group in interface["Groups"]),
            "security-groups": "\n".join(group["GroupName"] for group in interface["Groups"]),
            "subnet-id": interface["SubnetId"],
            "vpc-id": interface["VpcId"],
        }
        tree |= {f"{PORTS}/{interface['MacAddress']}/{name}": content for name, content in fields.items()}
    return tree


def tags(found: Any) -> dict[str, str]:
    if found["MetadataOptions"]["InstanceMetadataTags"] != "enabled":
        return {}
    return {f"tags/instance/{tag['Key']}": tag["Value"] for tag in found.get("Tags", [])}


def stamp(moment: datetime) -> str:
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
