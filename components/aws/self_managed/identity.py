"""Least-privilege IAM role and instance profile for each kind of machine."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi_aws import iam

from kube_ha.components.aws import policies
from kube_ha.components.aws.self_managed import attached_policies


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    policy: Mapping[str, Any]
    """IAM policy document of the role. It may contain ARNs as Pulumi outputs that are not resolved yet."""
    policy_arns: Sequence[str] = ()
    permissions_boundary: str | None = None


class Identity(pulumi.ComponentResource):
    instance_profile_arn: pulumi.Output[str]

    def __init__(self, name: str, args: IdentityArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Identity", name, {"policy": policies.to_preview_json(args.policy)}, opts)
        role = iam.Role(
            name,
            assume_role_policy=policies.trust_policy("ec2.amazonaws.com"),
            permissions_boundary=args.permissions_boundary,
            opts=pulumi.ResourceOptions(parent=self),
        )
        policy = iam.RolePolicy(
            name,
            role=role.id,
            policy=pulumi.Output.json_dumps(args.policy),
            opts=pulumi.ResourceOptions(parent=role),
        )
        attachments = attached_policies.attach(name, role, args.policy_arns)
        # A machine that boots before its role has permissions would fail its first requests.
        profile = iam.InstanceProfile(
            name, role=role.name, opts=pulumi.ResourceOptions(parent=role, depends_on=[policy, *attachments])
        )
        self.role, self.instance_profile_arn = role, profile.arn
        self.register_outputs({"instanceProfileArn": self.instance_profile_arn})
