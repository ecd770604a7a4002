"""Credentials of worker nodes on AWS: a Secrets Manager secret with the bootstrap token, and an IAM role.

The role lets a worker read the token, download its binaries and pull images from the account's ECR.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import secretsmanager

from kube_ha.components.aws import policies
from kube_ha.components.aws.self_managed.identity import Identity, IdentityArgs
from kube_ha.components.aws.self_managed.secrets import RECOVERY_DAYS
from kube_ha.node.workers.bootstrap_token import SECRET

SUFFIX: Final = "worker"


@dataclass(frozen=True, kw_only=True)
class WorkersArgs:
    uid: pulumi.Output[str]
    region: str
    key_arn: pulumi.Output[str]
    bucket_arn: pulumi.Output[str]
    extra_statements: Sequence[policies.Statement] = ()
    policy_arns: Sequence[str] = ()
    permissions_boundary: str | None = None
    own_role: str | None = None


class Workers(pulumi.ComponentResource):
    """Secrets Manager secret for the workers' bootstrap token, and the workers' IAM role.

    The secret is created empty. The control plane nodes write the token and renew it before it expires.
    """

    secret: pulumi.Output[str]
    """Name of the Secrets Manager secret that holds the workers' bootstrap token."""
    token_arn: pulumi.Output[str]
    instance_profile_arn: pulumi.Output[str]

    def __init__(self, name: str, args: WorkersArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Workers", name, None, opts)
        child = pulumi.ResourceOptions(parent=self)
        token = secretsmanager.Secret(
            f"{name}-{SECRET}",
            name=pulumi.Output.concat("kube-ha/", args.uid, "/", SECRET),
            kms_key_id=args.key_arn,
            recovery_window_in_days=RECOVERY_DAYS,
            opts=child,
        )
        self.secret, self.token_arn = token.name, token.arn
        policy = policies.worker_policy(args.region, token.arn, args.bucket_arn, args.key_arn, *args.extra_statements)
        self.identity = Identity(
            f"{name}-{SUFFIX}",
            IdentityArgs(
                policy=policy,
                policy_arns=args.policy_arns,
                permissions_boundary=args.permissions_boundary,
                own_role=args.own_role,
            ),
            opts=child,
        )
        self.instance_profile_arn = self.identity.instance_profile_arn
        self.register_outputs({"instanceProfileArn": self.instance_profile_arn})
