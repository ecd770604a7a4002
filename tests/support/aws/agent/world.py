"""An AWS with machines of a stack, each with the role that the stack gives it, and an emulator that judges calls."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kube_ha.node.boot.machine import Machine as Document
from tests.emulation.providers.aws.connection import Aws
from tests.support.aws.stacks import ACCOUNT, of, register
from tests.support.program.stacks import settings_of
from tests.support.rendering.fixtures import with_kubernetes

REGION = "eu-west-1"
ZONE = "eu-west-1a"
SUBNET = "10.77.16.0/20"
UID = "0123456789abcdef"
BUCKET = "stack"
CLUSTER = "small-aws"
"""Also the stack whose masters' policy the machines have: one that carries members and pods."""
POLICY = "machine"
TEMPLATE = {
    "ImageId": "ami-0abc",
    "InstanceType": "m7a.large",
    "UserData": "aGk=",
    "MetadataOptions": {"HttpTokens": "required", "InstanceMetadataTags": "enabled"},
}


@dataclass
class World:
    """What is there beside the machines."""

    url: str
    owner: Aws
    """Of the account, who is not judged; machines are."""
    subnet: str
    template: str
    roles: dict[str, dict[str, Any]] = field(default_factory=dict)
    """Role → its policy."""

    def ask(self, service: str, operation: str, **parameters: Any) -> Any:
        """What the account's owner asks for."""
        return self.owner(service, operation, **parameters)

    def employ(self, instance: str, role: str, policy: dict[str, Any]) -> None:
        """Give an instance a role with this policy."""
        assumable = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": "*"}
        trust = json.dumps({"Version": "2012-10-17", "Statement": [assumable]})
        self.ask("iam", "create_role", RoleName=role, AssumeRolePolicyDocument=trust)
        self.allow(role, policy)
        self.ask("iam", "create_instance_profile", InstanceProfileName=role)
        self.ask("iam", "add_role_to_instance_profile", InstanceProfileName=role, RoleName=role)
        self.ask("ec2", "associate_iam_instance_profile", IamInstanceProfile={"Name": role}, InstanceId=instance)

    def allow(self, role: str, policy: dict[str, Any]) -> None:
        """Give a role this policy in place of the one that it has."""
        document = json.dumps(policy)
        self.ask("iam", "put_role_policy", RoleName=role, PolicyName=POLICY, PolicyDocument=document)
        self.roles[role] = policy

    @contextmanager
    def without(self, role: str, action: str) -> Iterator[None]:
        """Within this, a role may do all that it could, but not `action`."""
        whole = self.roles[role]
        left = [(statement, [one for one in statement["Action"] if one != action]) for statement in whole["Statement"]]
        statements = [{**statement, "Action": actions} for statement, actions in left if actions]
        self.allow(role, {**whole, "Statement": statements})
        try:
            yield
        finally:
            self.allow(role, whole)

    def launch(self, name: str, count: int = 1, **own: str) -> list[str]:
        """A group with a hook for machines that end; its instances, with tags of their own."""
        self.ask(
            "autoscaling",
            "create_auto_scaling_group",
            AutoScalingGroupName=name,
            MinSize=count,
            MaxSize=count,
            VPCZoneIdentifier=self.subnet,
            LaunchTemplate={"LaunchTemplateId": self.template, "Version": "1"},
            Tags=[{**tag, "PropagateAtLaunch": True} for tag in tags("", uid=UID, **own)[0]["Tags"]],
        )
        self.ask(
            "autoscaling",
            "put_lifecycle_hook",
            AutoScalingGroupName=name,
            LifecycleHookName="leave",
            LifecycleTransition="autoscaling:EC2_INSTANCE_TERMINATING",
        )
        return self.instances(name)

    def instances(self, group: str) -> list[str]:
        """A group's instances, those that are ending too."""
        found = self.ask("autoscaling", "describe_auto_scaling_groups", AutoScalingGroupNames=[group])
        return [str(instance["InstanceId"]) for instance in found["AutoScalingGroups"][0]["Instances"]]

    def interface(self, instance: str) -> dict[str, Any]:
        """An instance's network interface."""
        found = self.ask("ec2", "describe_instances", InstanceIds=[instance])
        interface: dict[str, Any] = found["Reservations"][0]["Instances"][0]["NetworkInterfaces"][0]
        return interface


def policy(stack: str, role: str) -> dict[str, Any]:
    """What the stack allows machines of a role, with its bucket and its secrets named as they are here."""
    return named(stack, of(stack, "iam.RolePolicy")[f"{stack}-{role}"].inputs["policy"])


def policy_with(role: str, **settings: Any) -> dict[str, Any]:
    """The same, where `CLUSTER` has these settings."""
    (found,) = (
        one.inputs["policy"]
        for one in register(CLUSTER, settings_of(CLUSTER, **settings))
        if (one.type, one.name) == ("aws:iam/rolePolicy:RolePolicy", f"{CLUSTER}-{role}")
    )
    return named(CLUSTER, found)


def named(stack: str, text: str) -> dict[str, Any]:
    """A policy with the names of what is here."""
    rendered: dict[str, Any] = json.loads(
        text.replace(f"arn:aws:aws:s3/bucket:Bucket:{stack}", f"arn:aws:s3:::{BUCKET}").replace(
            f"arn:aws:aws:secretsmanager/secret:Secret:{stack}-",
            f"arn:aws:secretsmanager:{REGION}:{ACCOUNT}:secret:kube-ha/{UID}/",
        )
    )
    return rendered


def bare(machine: Document) -> Document:
    """A machine whose cluster has no add-ons that other tests ask for: they share its API server."""
    return with_kubernetes(machine, storage=False, metrics_server=False)


def tags(kind: str, **more: str) -> list[dict[str, Any]]:
    """Of something of the cluster."""
    pairs = {"kube-ha:cluster": CLUSTER, **{f"kube-ha:{key}": value for key, value in more.items()}}
    return [{"ResourceType": kind, "Tags": [{"Key": key, "Value": value} for key, value in pairs.items()]}]


def make(url: str) -> World:
    """Network, bucket, key and a secret."""
    owner = Aws(url, REGION)
    vpc = owner("ec2", "create_vpc", CidrBlock="10.77.0.0/16")["Vpc"]["VpcId"]
    subnet = owner("ec2", "create_subnet", VpcId=vpc, CidrBlock=SUBNET, AvailabilityZone=ZONE)["Subnet"]["SubnetId"]
    owner("ec2", "create_route_table", VpcId=vpc, TagSpecifications=tags("route-table", pods="routed"))
    template = owner(
        "ec2",
        "create_launch_template",
        LaunchTemplateName="machines",
        LaunchTemplateData=TEMPLATE,
    )["LaunchTemplate"]["LaunchTemplateId"]
    owner("secretsmanager", "create_secret", Name=f"kube-ha/{UID}/etcd-peer-ca", SecretString='{"key": "k"}')
    owner("secretsmanager", "create_secret", Name=f"kube-ha/{UID}/worker-token")
    owner(
        "s3",
        "create_bucket",
        Bucket=BUCKET,
        CreateBucketConfiguration={"LocationConstraint": REGION},
        ObjectLockEnabledForBucket=True,
    )
    key = owner("kms", "create_key")["KeyMetadata"]["KeyId"]
    owner("kms", "create_alias", AliasName=f"alias/kube-ha/{CLUSTER}", TargetKeyId=key)
    return World(url, owner, subnet, template)


def volume(world: World, machine: str) -> str:
    """A member's volume."""
    made = world.ask(
        "ec2", "create_volume", AvailabilityZone=ZONE, Size=20, TagSpecifications=tags("volume", machine=machine)
    )
    return str(made["VolumeId"])


def disk(folder: Path, identity: str) -> None:
    """Let an attached volume appear where Debian shows it."""
    (folder / f"nvme-Amazon_Elastic_Block_Store_{identity.replace('-', '')}").touch()
