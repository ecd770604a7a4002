"""EKS access entries for administrators and for principals with fewer rights."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import eks

from kube_ha.components.aws.entries import with_aliases
from kube_ha.components.deployed import Deployed
from kube_ha.settings.stack import Settings, SettingsError

ENTRY: Final = "aws:eks/accessEntry:AccessEntry"
PRINCIPAL: Final = re.compile(r"arn:aws[\w-]*:iam::\d{12}:(role|user)/\S+")
ADMINISTRATOR: Final = "administrator"
POLICIES: Final = {
    ADMINISTRATOR: "AmazonEKSClusterAdminPolicy",
    "edit": "AmazonEKSEditPolicy",
    "view": "AmazonEKSViewPolicy",
}


@dataclass(frozen=True)
class Grant:
    principal: str
    role: str
    namespaces: Sequence[str] = ()
    aliases: Sequence[pulumi.Alias] = ()


def check_principals(principals: Sequence[str], setting: str = "administrators") -> None:
    for principal in principals:
        if not PRINCIPAL.fullmatch(principal):
            raise SettingsError(
                f"kube-ha:{setting}: invalid value {principal!r}. EKS expects the ARN of an IAM role or"
                " user, such as arn:aws:iam::123456789012:role/oncall."
            )


def configured_grants(cluster: str, settings: Settings) -> Iterator[Grant]:
    for principal, alias in with_aliases(f"{cluster}-{ADMINISTRATOR}", settings.administrators):
        yield Grant(principal, ADMINISTRATOR, aliases=[alias])
    for grant in settings.access:
        yield Grant(grant.principal, grant.role, grant.namespaces)


def is_caller(principal: str, caller: str) -> bool:
    """Return whether an IAM principal is the caller. The ARN of a session has the role's name, but not its path."""
    account, resource = principal.split(":", 5)[4:]
    session = f":{account}:assumed-role/{resource.rpartition('/')[2]}/"
    return principal == caller or (resource.startswith("role/") and session in caller)


def has_foreign_entry(cluster: str, principal: str, deployed: Deployed, opts: pulumi.InvokeOptions) -> bool:
    """Return whether a running cluster has an access entry that the stack did not create, such as its creator's."""
    if principal in (outputs.get("principalArn") for outputs in deployed.of_type(ENTRY).values()):
        return False
    try:
        eks.get_access_entry(cluster_name=cluster, principal_arn=principal, opts=opts)
    except Exception:  # The SDK raises no more specific type.
        return False
    return True


def create_entry(cluster_name: str, cluster: eks.Cluster, grant: Grant, partition: str) -> None:
    # Drop the ARN's prefix, because `::` separates the parts of a Pulumi URN.
    identity = grant.principal.partition("::")[2]
    name, other_name = (f"{cluster_name}-{kind}-{identity}" for kind in (ADMINISTRATOR, "access"))
    if grant.role != ADMINISTRATOR:
        name, other_name = other_name, name
    # A principal has only one entry, so the entry must survive a move between `administrators` and `access`.
    aliases = [*grant.aliases, pulumi.Alias(name=other_name)]
    entry = eks.AccessEntry(
        name,
        cluster_name=cluster.name,
        principal_arn=grant.principal,
        type="STANDARD",
        opts=pulumi.ResourceOptions(parent=cluster, protect=False, aliases=aliases),
    )
    eks.AccessPolicyAssociation(
        name,
        cluster_name=cluster.name,
        principal_arn=entry.principal_arn,
        policy_arn=f"arn:{partition}:eks::aws:cluster-access-policy/{POLICIES[grant.role]}",
        access_scope=eks.AccessPolicyAssociationAccessScopeArgs(
            type="namespace" if grant.namespaces else "cluster", namespaces=list(grant.namespaces) or None
        ),
        # EKS keeps one association for each policy. Deleting the old association last would delete the new one.
        opts=pulumi.ResourceOptions(parent=entry, protect=False, aliases=aliases, delete_before_replace=True),
    )
