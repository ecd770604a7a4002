"""Least-privilege IAM role and instance profile for each kind of machine."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi_aws import iam

from kube_ha.components.aws import policies
from kube_ha.components.aws.roles import create_role
from kube_ha.components.aws.self_managed import attached_policies


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    policy: Mapping[str, Any]
    """IAM policy document of the role. It may contain ARNs as Pulumi outputs that are not resolved yet."""
    policy_arns: Sequence[str] = ()
    permissions_boundary: str | None = None
    own_role: str | None = None


class Identity(pulumi.ComponentResource):
    instance_profile_arn: pulumi.Output[str]

    def __init__(self, name: str, args: IdentityArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Identity", name, {"policy": policies.to_preview_json(args.policy)}, opts)
        role, permissions = create_role(
            name,
            policies.trust_policy("ec2.amazonaws.com"),
            (),
            "",
            pulumi.ResourceOptions(parent=self),
            own=args.own_role,
            policy=args.policy,
            boundary=args.permissions_boundary,
        )
        self.policy = pulumi.Output.json_dumps(args.policy)
        parent: pulumi.Resource = self
        if isinstance(role, iam.Role):
            parent, permissions = role, [*permissions, *attached_policies.attach(name, role, args.policy_arns)]
        # A machine that boots before its role has permissions would fail its first requests.
        profile = iam.InstanceProfile(
            name, role=role.name, opts=pulumi.ResourceOptions(parent=parent, depends_on=permissions)
        )
        self.role, self.instance_profile_arn = role, profile.arn
        self.register_outputs(
            {"instanceProfileArn": self.instance_profile_arn} | ({"policy": self.policy} if args.own_role else {})
        )
