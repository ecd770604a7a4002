"""The command that starts a worker on AWS: an instance in no group, with what the stack made for it."""

import json
import shlex
from collections.abc import Sequence
from typing import Final

from kube_ha.cli.deletion import Resource
from kube_ha.components.aws.policies import CLUSTER_TAG, OWNED, kubernetes_tag
from kube_ha.components.aws.sizes import ROOT_DEVICE, ROOT_GIB
from kube_ha.node.boot.machine import Role

TEMPLATE: Final = "aws:ec2/launchTemplate:LaunchTemplate"
GROUP: Final = "aws:ec2/securityGroup:SecurityGroup"
RESERVATION: Final = "aws:ec2/subnetCidrReservation:SubnetCidrReservation"
"""In the private subnet of each zone, also of a network that was there before."""


def command(stack: str, region: str, zone: str, profile: str, resources: Sequence[Resource]) -> str:
    """Of the masters' type and image; change what you like. Its user data is what `make worker` printed."""

    def named(kind: str, suffix: str = "") -> Resource:
        return next(one for one in resources if one["type"] == kind and one["urn"].endswith(suffix))

    # Templates of groups of workers name no type.
    machine = next(
        one["outputs"] for one in resources if one["type"] == TEMPLATE and one["outputs"].get("instanceType")
    )
    # By the cluster's tag masters find the interface that pods are routed to, and may attach volumes; by the other one
    # load balancers of Services find their targets.
    tags = {"network-interface": {CLUSTER_TAG: stack}, "instance": {CLUSTER_TAG: stack, kubernetes_tag(stack): OWNED}}
    disk = f"VolumeSize={ROOT_GIB[Role.MASTER]},VolumeType=gp3,DeleteOnTermination=true"
    words = {
        "region": region,
        "image-id": machine["imageId"],
        "instance-type": machine["instanceType"],
        "subnet-id": named(RESERVATION, f"-{zone}")["outputs"]["subnetId"],
        "security-group-ids": named(GROUP, "-workers")["id"],
        "iam-instance-profile": f"Name={profile}",
        "metadata-options": "HttpTokens=required,HttpPutResponseHopLimit=1",
        "block-device-mappings": f"DeviceName={ROOT_DEVICE},Ebs={{{disk}}}",
        "tag-specifications": json.dumps(
            [
                {"ResourceType": kind, "Tags": [{"Key": key, "Value": value} for key, value in found.items()]}
                for kind, found in tags.items()
            ]
        ),
        "user-data": "file://worker.yaml",
    }
    return " ".join(["aws ec2 run-instances", *(f"--{name} {shlex.quote(word)}" for name, word in words.items())])
