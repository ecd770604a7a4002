"""Record the resources of AWS stacks, with realistic IDs and ARNs that match AWS's validation patterns."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import pulumi
from pulumi.runtime.mocks import MockResourceArgs
from pulumi.runtime.rpc import _special_sig_key

from kube_ha.offline.plugins.messages import restore_integers
from kube_ha.settings.stack import Settings
from tests.emulation.providers.aws.kinds import KINDS
from tests.support.aws.existing_network import AwsWithExistingVpc
from tests.support.aws.stacks import ACCOUNT, Aws, register

EC2 = {
    "Eip": "eipalloc",
    "InternetGateway": "igw",
    "LaunchTemplate": "lt",
    "NatGateway": "nat",
    "RouteTable": "rtb",
    "SecurityGroup": "sg",
    "Subnet": "subnet",
    "Volume": "vol",
    "Vpc": "vpc",
    "VpcEndpoint": "vpce",
}
"""Prefixes of EC2 resource IDs."""

ARNS = {
    "autoscaling:Group": "autoscaling:{region}:{account}:autoScalingGroup:{uuid}:autoScalingGroupName/{name}",
    "backup:Vault": "backup:{region}:{account}:backup-vault:{name}",
    "cloudwatch:LogGroup": "logs:{region}:{account}:log-group:{name}",
    "cloudwatch:MetricAlarm": "cloudwatch:{region}:{account}:alarm:{name}",
    "ec2:RouteTable": "ec2:{region}:{account}:route-table/{id}",
    "eks:Cluster": "eks:{region}:{account}:cluster/{name}",
    "iam:InstanceProfile": "iam::{account}:instance-profile/{name}",
    "iam:OpenIdConnectProvider": "iam::{account}:oidc-provider/{name}",
    "iam:Role": "iam::{account}:role/{name}",
    "kms:Key": "kms:{region}:{account}:key/{uuid}",
    "lb:LoadBalancer": "elasticloadbalancing:{region}:{account}:loadbalancer/net/{name}/{digits}",
    "lb:TargetGroup": "elasticloadbalancing:{region}:{account}:targetgroup/{name}/{digits}",
    "s3:Bucket": "s3:::{name}",
    "secretsmanager:Secret": "secretsmanager:{region}:{account}:secret:{name}-a1B2c3",
    "sns:Topic": "sns:{region}:{account}:{name}",
}
"""Formats of the ARNs that a stack passes to other resources, without the `arn:aws:` prefix."""


@dataclass(frozen=True)
class RecordedResource:
    """A resource as the official provider receives it, with its generated name and default tags."""

    type: str
    """Short type, such as `ec2:Vpc`."""
    token: str
    """Pulumi type token, such as `aws:ec2/vpc:Vpc`."""
    name: str
    inputs: Mapping[str, Any]
    tags: Mapping[str, str]
    """All tags, including default tags. Empty if the type has no tags."""
    identity: str


@dataclass
class RecordingAws(Aws):
    """AWS mocks that record every resource."""

    region: str
    default_tags: Mapping[str, str] = field(default_factory=dict)
    asked: list[RecordedResource] = field(default_factory=list)

    def __post_init__(self) -> None:
        super().__init__()
        self.answers["aws:ssm/getParameter:getParameter"] = {"value": "ami-0123456789abcdef0"}

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        if args.typ == "pulumi:providers:aws":
            self.default_tags = json.loads(args.inputs.get("defaultTags", "{}")).get("tags", {})
        if not args.typ.startswith("aws:"):
            return super().new_resource(args)
        _, module, title = args.typ.split(":")
        short = f"{module.split('/')[0]}:{title}"
        kind = KINDS[args.typ]
        inputs = restore_integers(unwrap(args.inputs))
        if kind.name_property:
            inputs.setdefault(kind.name_property, f"{args.name}-1a2b3c4")
        defaults = {} if "overrideProvider" in inputs else self.default_tags
        tagged = kind.taggable or short == "s3:BucketObjectv2"
        tags = {**defaults, **inputs.get("tags", {})} if tagged else {}
        _, outputs = super().new_resource(args)
        identity, arn = self.identify(short, inputs.get(kind.name_property or "", args.name))
        self.asked.append(RecordedResource(short, args.typ, args.name, inputs, tags, identity))
        generated = {"allocationId": identity, "arn": arn, "bucket": identity, "name": identity}
        named = {kind.name_property: inputs[kind.name_property]} if kind.name_property else {}
        return identity, {**outputs, **generated, **args.inputs, **named}

    def identify(self, short: str, name: str) -> tuple[str, str]:
        """Return the ID and ARN of a resource."""
        digits = hashlib.sha256(f"{short} {name}".encode()).hexdigest()
        uuid = "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:32]))
        prefix = EC2.get(short.split(":")[1])
        identity = f"{prefix}-{digits[:17]}" if prefix else uuid if short == "kms:Key" else name
        written = ARNS.get(short, "{name}").format(
            region=self.region, account=ACCOUNT, name=name, id=identity, uuid=uuid, digits=digits[:16]
        )
        return identity, f"arn:aws:{written}"


def unwrap(value: Any) -> Any:
    """Unwrap secrets to their values and file assets to their paths."""
    match value:
        case {"value": secret, **marks} if _special_sig_key in marks:
            return unwrap(secret)
        case dict():
            return {name: unwrap(item) for name, item in value.items()}
        case list():
            return [unwrap(item) for item in value]
        case pulumi.FileAsset():
            return {"path": value.path}
    return value


def record_resources(stack: str, settings: Settings) -> list[RecordedResource]:
    """Return all AWS resources that a stack registers with these settings."""
    aws = RecordingAws(settings.region)
    if settings.network.existing:
        aws.answers |= AwsWithExistingVpc().answers
    register(stack, settings, aws=aws)
    return aws.asked
