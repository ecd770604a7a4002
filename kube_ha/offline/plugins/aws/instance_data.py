"""Each machine's instance metadata, from the emulator's records."""

import json
import threading
from base64 import b64decode
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws

Tree = Mapping[str, str | bytes]
"""Path below `/latest/` → content."""

RENEWED_BEFORE: Final = timedelta(minutes=15)
"""So long before their end EC2 has new credentials."""
PORTS: Final = "network/interfaces/macs"


class Records:
    """Machines' data. An instance's fixed data is asked for once."""

    def __init__(self, aws: Aws) -> None:
        self._aws = aws
        self._fixed: dict[str, dict[str, str | bytes]] = {}
        self._keys: dict[str, dict[str, Any]] = {}
        self._turn = threading.Lock()

    def __call__(self, identity: str) -> Tree:
        """The tree of an instance."""
        with self._turn:
            found = self._aws("ec2", "describe_instances", InstanceIds=[identity])["Reservations"][0]["Instances"][0]
            if identity not in self._fixed:
                self._fixed[identity] = self._unchanging(found)
            changing = {**interfaces(found), **tags(found), **self._lifecycle(identity), **self._credentials(found)}
            return {**self._fixed[identity], **{f"meta-data/{path}": content for path, content in changing.items()}}

    def _unchanging(self, found: Any) -> dict[str, str | bytes]:
        identity, zone, address = found["InstanceId"], found["Placement"]["AvailabilityZone"], found["PrivateIpAddress"]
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
            "instance-id": identity,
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
            "instanceId": identity,
            "instanceType": found["InstanceType"],
            "pendingTime": found["LaunchTime"].strftime("%Y-%m-%dT%H:%M:%SZ"),
            "privateIp": address,
            "region": self._aws.region,
            "version": "2017-09-30",
        }
        tree: dict[str, str | bytes] = {f"meta-data/{path}": content for path, content in data.items()}
        tree["dynamic/instance-identity/document"] = json.dumps(document, indent=2)
        given = self._aws("ec2", "describe_instance_attribute", InstanceId=identity, Attribute="userData")
        if text := given.get("UserData", {}).get("Value"):
            tree["user-data"] = b64decode(text)
        return tree

    def _lifecycle(self, identity: str) -> dict[str, str]:
        """Its target lifecycle state: told as soon as the group has decided."""
        asked = self._aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[identity])
        if not asked["AutoScalingInstances"]:
            return {}
        ending = asked["AutoScalingInstances"][0]["LifecycleState"].startswith("Terminating")
        return {"autoscaling/target-lifecycle-state": "Terminated" if ending else "InService"}

    def _credentials(self, found: Any) -> dict[str, str]:
        """Of the role in the instance's profile, renewed before they end."""
        profile = found.get("IamInstanceProfile")
        if not profile:
            return {}
        identity, now = found["InstanceId"], datetime.now(UTC)
        keys = self._keys.get(identity)
        if keys is None or keys["profile"] != profile["Arn"] or keys["Expiration"] - now < RENEWED_BEFORE:
            name = profile["Arn"].rsplit("/", 1)[1]
            (role,) = self._aws("iam", "get_instance_profile", InstanceProfileName=name)["InstanceProfile"]["Roles"]
            made = self._aws("sts", "assume_role", RoleArn=role["Arn"], RoleSessionName=identity)["Credentials"]
            keys = self._keys[identity] = {**made, "profile": profile["Arn"], "role": role["RoleName"], "made": now}
        told = {
            "Code": "Success",
            "LastUpdated": stamp(keys["made"]),
            "Type": "AWS-HMAC",
            "AccessKeyId": keys["AccessKeyId"],
            "SecretAccessKey": keys["SecretAccessKey"],
            "Token": keys["SessionToken"],
            "Expiration": stamp(keys["Expiration"]),
        }
        return {f"iam/security-credentials/{keys['role']}": json.dumps(told, indent=2)}


def interfaces(found: Any) -> dict[str, str]:
    """A machine's metadata on its network interfaces, whose addresses come and go."""
    tree: dict[str, str] = {}
    for port in found["NetworkInterfaces"]:
        about = {
            "device-number": str(port["Attachment"]["DeviceIndex"]),
            "interface-id": port["NetworkInterfaceId"],
            "local-hostname": found["PrivateDnsName"],
            "local-ipv4s": "\n".join(entry["PrivateIpAddress"] for entry in port["PrivateIpAddresses"]),
            "mac": port["MacAddress"],
            "owner-id": port["OwnerId"],
            "security-group-ids": "\n".join(group["GroupId"] for group in port["Groups"]),
            "security-groups": "\n".join(group["GroupName"] for group in port["Groups"]),
            "subnet-id": port["SubnetId"],
            "vpc-id": port["VpcId"],
        }
        tree |= {f"{PORTS}/{port['MacAddress']}/{name}": content for name, content in about.items()}
    return tree


def tags(found: Any) -> dict[str, str]:
    """An instance's tags, if its metadata options show them."""
    if found["MetadataOptions"]["InstanceMetadataTags"] != "enabled":
        return {}
    return {f"tags/instance/{tag['Key']}": tag["Value"] for tag in found.get("Tags", [])}


def stamp(moment: datetime) -> str:
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
