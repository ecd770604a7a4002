"""IAM roles for AWS services, with AWS managed policies."""

from collections.abc import Sequence
from typing import Final

import pulumi
from pulumi_aws import iam

from kube_ha.components.aws import policies


def create_role(
    name: str, trust_policy: str, managed_policies: Sequence[str], partition: str, opts: pulumi.ResourceOptions
) -> tuple[iam.Role, list[pulumi.Resource]]:
    """Create an IAM role, and return it with its policy attachments.

    A resource that uses the role must depend on the attachments.

    Args:
        trust_policy: Trust policy of the role, as JSON.
        managed_policies: Policy names with their paths, such as `service-role/AmazonEBSCSIDriverPolicy`.
    """
    iam_role = iam.Role(name, assume_role_policy=trust_policy, opts=opts)
    attachments: list[pulumi.Resource] = [
        iam.RolePolicyAttachment(
            f"{name}-{policy.rsplit('/', 1)[-1]}",
            role=iam_role.name,
            policy_arn=f"arn:{partition}:iam::aws:policy/{policy}",
            opts=pulumi.ResourceOptions(parent=iam_role),
        )
        for policy in managed_policies
    ]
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
