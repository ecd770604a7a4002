"""IAM roles for machines and AWS services."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import pulumi
from pulumi_aws import iam

from kube_ha.components.aws import policies


class OwnRole:
    """An IAM role of the user, which kube-ha neither reads nor changes."""

    def __init__(self, arn: str) -> None:
        self.arn: pulumi.Output[str] = pulumi.Output.from_input(arn)
        self.name: pulumi.Output[str] = pulumi.Output.from_input(arn.rpartition("/")[2])


def create_role(
    name: str,
    trust_policy: str,
    managed_policies: Sequence[str],
    partition: str,
    opts: pulumi.ResourceOptions,
    *,
    own: str | None = None,
    policy: Mapping[str, Any] | None = None,
    boundary: str | None = None,
) -> tuple[iam.Role | OwnRole, list[pulumi.Resource]]:
    """Create an IAM role, and return it with its policy attachments.

    A resource that uses the role must depend on the attachments.

    Args:
        trust_policy: Trust policy of the role, as JSON.
        managed_policies: Policy names with their paths, such as `service-role/AmazonEBSCSIDriverPolicy`.
        own: ARN of the user's role, which is returned instead.
        policy: Inline policy of the role.
    """
    if own:
        return OwnRole(own), []
    iam_role = iam.Role(name, assume_role_policy=trust_policy, permissions_boundary=boundary, opts=opts)
    attachments: list[pulumi.Resource] = [
        iam.RolePolicyAttachment(
            f"{name}-{managed.rsplit('/', 1)[-1]}",
            role=iam_role.name,
            policy_arn=f"arn:{partition}:iam::aws:policy/{managed}",
            opts=pulumi.ResourceOptions(parent=iam_role),
        )
        for managed in managed_policies
    ]
    if policy:
        document, child = pulumi.Output.json_dumps(policy), pulumi.ResourceOptions(parent=iam_role)
        attachments.append(iam.RolePolicy(name, role=iam_role.id, policy=document, opts=child))
    return iam_role, attachments


POD_IDENTITY: Final = policies.trust_policy("pods.eks.amazonaws.com", "sts:AssumeRole", "sts:TagSession")
"""Trust policy of a role that pods assume through EKS Pod Identity."""


def with_permissions_boundary(boundary: str) -> pulumi.ResourceTransformation:
    """Return a Pulumi transformation that sets the permissions boundary of every IAM role."""

    def add(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if args.type_ != "aws:iam/role:Role":
            return None
        return pulumi.ResourceTransformationResult({**args.props, "permissions_boundary": boundary}, args.opts)

    return add
