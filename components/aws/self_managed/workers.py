"""The credentials of workers on AWS: a secret with a bootstrap token, and a role that reads only it and binaries."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import secretsmanager

from kube_ha.components.aws import policies
from kube_ha.components.aws.self_managed.identity import Identity, IdentityArgs
from kube_ha.components.aws.self_managed.secrets import RECOVERY_DAYS
from kube_ha.node.kubernetes.bootstrap_token import SECRET

SUFFIX: Final = "worker"
"""Of the name of the instance profile, after the stack's."""


@dataclass(frozen=True, kw_only=True)
class WorkersArgs:
    """The inputs of the join credentials."""

    uid: pulumi.Output[str]
    region: str
    key_arn: pulumi.Output[str]
    bucket_arn: pulumi.Output[str]
    allowed: Sequence[policies.Statement] = ()
    """Their role's permissions beside joining."""


class Workers(pulumi.ComponentResource):
    """The secret has no content from here: the masters write it, and renew it before it expires."""

    secret: pulumi.Output[str]
    """Name of the one with the token."""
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
        allowed = policies.worker(args.region, token.arn, args.bucket_arn, args.key_arn, *args.allowed)
        self.identity = Identity(f"{name}-{SUFFIX}", IdentityArgs(policy=allowed), opts=child)
        self.instance_profile_arn = self.identity.instance_profile_arn
        self.register_outputs({"instanceProfileArn": self.instance_profile_arn})
