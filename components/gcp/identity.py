"""Service account of the GKE nodes, and IAM bindings of the cluster's administrators."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import pulumi
from pulumi_gcp import projects, serviceaccount

from kube_ha.settings.managed import AccessGrant
from kube_ha.settings.stack import SettingsError

NODE_ROLES: Final = {
    "nodes": "roles/container.defaultNodeServiceAccount",
    "images": "roles/artifactregistry.reader",
}
"""Roles that let a node register, write logs and metrics, and pull images."""

ADMINISTRATOR: Final = "roles/container.admin"
"""IAM role that kube-ha grants to the cluster's administrators.

The role gives cluster-admin access to every GKE cluster in the Google Cloud project. IAM has no such role for a single
cluster.
"""
ROLES: Final = {"view": "roles/container.viewer", "edit": "roles/container.developer"}

MEMBER: Final = re.compile(r"(user|group|serviceAccount|principal|principalSet):\S+")


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    project: str
    administrators: Sequence[str]
    """IAM members, such as `user:ann@example.com`, `group:…` or `serviceAccount:…`."""
    access: Sequence[AccessGrant] = ()
    binding_names: Mapping[str, str] = field(default_factory=dict)
    """Maps each administrator to the Pulumi name of its deployed binding."""
    own_account: str | None = None


class Identity(pulumi.ComponentResource):
    """Least-privilege service account for the GKE nodes, and IAM bindings for the cluster's administrators.

    The nodes do not use Compute Engine's default service account, because that account may edit the whole project.
    """

    email: pulumi.Output[str]
    """Email address of the nodes' service account. The output resolves only after the account has its IAM roles."""

    def __init__(self, name: str, args: IdentityArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Identity", name, None, opts)
        self.email = pulumi.Output.from_input(args.own_account or self.create_account(name, args))
        # Name each binding by its member. If a member moved to another resource, deleting the old one would unbind it.
        bindings = [(member, "administrator", ADMINISTRATOR) for member in dict.fromkeys(args.administrators)]
        bindings += [(grant.principal, grant.role, ROLES[grant.role]) for grant in args.access]
        for member, label, role in bindings:
            old_name = args.binding_names.get(member) if role == ADMINISTRATOR else None
            projects.IAMMember(
                f"{name}-{label}-{member.replace('::', ':')}",
                project=args.project,
                role=role,
                member=member,
                opts=pulumi.ResourceOptions(parent=self, aliases=[pulumi.Alias(name=old_name)] if old_name else None),
            )
        self.register_outputs({"email": self.email})

    def create_account(self, name: str, args: IdentityArgs) -> pulumi.Output[str]:
        account = serviceaccount.Account(
            name,
            project=args.project,
            account_id=f"{name}-nodes",
            display_name=f"kube-ha: nodes of {name}",
            opts=pulumi.ResourceOptions(parent=self),
        )
        grants = [
            projects.IAMMember(
                f"{name}-{use}",
                project=args.project,
                role=role,
                member=account.member,
                opts=pulumi.ResourceOptions(parent=account),
            )
            for use, role in NODE_ROLES.items()
        ]
        return pulumi.Output.all(account.email, *[grant.etag for grant in grants]).apply(lambda values: str(values[0]))


def check_administrators(administrators: Sequence[str], setting: str = "administrators") -> None:
    errors = [
        f"kube-ha:{setting}: invalid value {member!r}. Expected an IAM member with a type prefix, such"
        " as user:ann@example.com or group:oncall@example.com."
        for member in administrators
        if not MEMBER.fullmatch(member)
    ]
    if errors:
        raise SettingsError("\n".join(errors))
