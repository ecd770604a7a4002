"""Rules for the permissions and authentication of machines and users."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from kube_ha.policy.clusters import AKS, GKE, is_automatic
from kube_ha.policy.iam_document import document, statements
from kube_ha.policy.properties import Properties, UndecidedError
from kube_ha.policy.resources import Resource
from kube_ha.policy.rule import ALWAYS, Config, Framework, Identifier, Severity, checkov, resource_rule
from kube_ha.policy.rules.encryption import LAUNCH_CONFIGURATION
from kube_ha.policy.scope import is_cluster_part, strings

IAM_POLICIES: Final = (
    "aws:iam/policy:Policy",
    "aws:iam/rolePolicy:RolePolicy",
    "aws:iam/userPolicy:UserPolicy",
    "aws:iam/groupPolicy:GroupPolicy",
)
IAM_ATTACHMENTS: Final = "aws:iam/*:*PolicyAttachment*"
BROAD_POLICY: Final = re.compile(r":aws:policy/(AdministratorAccess|PowerUserAccess|IAMFullAccess)$")
CLUSTER_ACTIONS: Final = frozenset({"*", "*:*", "iam:*", "eks:*"})
IAM_ROLE: Final = "aws:iam/role:Role"
AZURE_ROLE: Final = "azure-native:authorization:RoleDefinition"
GCP_BINDINGS: Final = ("gcp:projects/iAMMember:IAMMember", "gcp:projects/iAMBinding:IAMBinding")
BASIC_ROLES: Final = ("roles/owner", "roles/editor")

INSTANCES: Final = ("aws:ec2/launchTemplate:LaunchTemplate", "aws:ec2/instance:Instance", LAUNCH_CONFIGURATION)
LOCAL_SECRET: Final = "local:index:Secret"  # noqa: S105 - a type token
PEER_CA: Final = "etcd-peer-ca"


def reaches_clusters(resource: Resource) -> bool:
    """Return whether a grant belongs to a cluster, or gives control over all clusters of the account."""
    if is_cluster_part(resource) or resource.is_a(AZURE_ROLE, *GCP_BINDINGS):
        return True
    with suppress(UndecidedError):
        return any(broad_policies(resource)) or any(
            statement.has("NotAction") or CLUSTER_ACTIONS.intersection(statement.one_or_many("Action"))
            for holder in (resource.properties, *resource.properties.groups("inlinePolicies"))
            for statement in statements(holder.known("policy"))
            if statement.text("Effect") == "Allow"
        )
    return False


def broad_policies(resource: Resource) -> Iterator[str]:
    """Yield the attached AWS managed policies that allow nearly everything."""
    arns = strings([resource.properties.known(name) for name in ("policyArn", "policyArns", "managedPolicyArns")])
    return (found[1] for arn in arns if (found := BROAD_POLICY.search(arn)))


@resource_rule(
    types=(*IAM_POLICIES, IAM_ATTACHMENTS, IAM_ROLE, AZURE_ROLE, *GCP_BINDINGS),
    severity=Severity.CRITICAL,
    satisfy="In each IAM policy or role, list only the actions that are needed.",
    levels=ALWAYS,
    identifiers=checkov("CKV_AWS_63", "CKV_GCP_117"),
    scope=reaches_clusters,
    waits_for_values=True,
)
def no_policy_allows_everything(resource: Resource, config: Config) -> Iterator[str]:
    """IAM policies and roles must not allow all actions. With unlimited permissions, one stolen token compromises the
    whole account.
    """
    properties = resource.properties
    for name in broad_policies(resource):
        yield f"the managed policy {name} gives control over the whole AWS account. Attach a narrower policy."
    if resource.is_a(*GCP_BINDINGS):
        if properties.text("role") in BASIC_ROLES:
            yield f"role {properties.text('role')} allows everything in the Google Cloud project. Use a narrower role."
    elif resource.is_a(AZURE_ROLE):
        for permission in properties.groups("permissions"):
            if "*" in permission.texts("actions"):
                yield "the role definition allows all actions (*); list only the actions that are needed."
    elif resource.is_a(IAM_ROLE):
        for inline in properties.groups("inlinePolicies"):
            yield from wildcard_findings(inline.any("policy"))
    else:
        yield from wildcard_findings(document(resource))


def wildcard_findings(policy: Any) -> Iterator[str]:
    """Yield a finding for each statement that allows all actions of one service or of all services."""
    for statement in statements(policy):
        if statement.text("Effect") != "Allow":
            continue
        if statement.has("NotAction"):
            yield (
                "an IAM policy statement uses NotAction, so it allows every action that is not listed. List"
                " the needed actions in Action instead."
            )
        for action in statement.one_or_many("Action"):
            if action == "*" or action.endswith(":*"):
                yield (
                    f"an IAM policy statement allows the wildcard action {action}; list only the actions that are"
                    " needed."
                )


@resource_rule(
    types=INSTANCES,
    severity=Severity.HIGH,
    satisfy="Set metadataOptions.httpTokens to required.",
    levels=ALWAYS,
    identifiers=checkov("CKV_AWS_79"),
    scope=is_cluster_part,
)
def machines_demand_metadata_tokens(machine: Resource, config: Config) -> Iterator[str]:
    """Require IMDSv2 tokens on EC2 machines. Without them, a server-side request forgery can read the machine's
    credentials.
    """
    options = machine.properties.group("metadataOptions")
    if options.text("httpEndpoint") != "disabled" and options.text("httpTokens") != "required":
        yield (
            f"metadataOptions.httpTokens is {options.text('httpTokens') or 'not set'}, so the machine's"
            " credentials may be readable without an IMDSv2 token. Set it to `required`."
        )


@resource_rule(
    types=(AKS, GKE),
    severity=Severity.HIGH,
    satisfy="On AKS, set disableLocalAccounts to true. On GKE, do not set"
    " masterAuth.clientCertificateConfig.issueClientCertificate.",
    identifiers=(*checkov("CKV_AZURE_141", "CKV_GCP_13"), Identifier(Framework.CIS_GKE, "5.8.1")),
)
def clusters_know_who_connects(cluster: Resource, config: Config) -> Iterator[str]:
    """Disable shared administrator certificates. They identify no user in the audit log, and cannot be revoked for one
    user.
    """
    if cluster.is_a(AKS):
        is_disabled = cluster.properties.flag("disableLocalAccounts")
        if not (is_automatic(cluster) if is_disabled is None else is_disabled):
            yield (
                "disableLocalAccounts is not set, so the AKS cluster accepts a shared administrator certificate."
                " Set it to true."
            )
    elif cluster.properties.flag("masterAuth.clientCertificateConfig.issueClientCertificate"):
        yield (
            "the GKE cluster issues a shared client certificate; remove"
            " masterAuth.clientCertificateConfig.issueClientCertificate."
        )


@resource_rule(
    types=(LOCAL_SECRET,),
    severity=Severity.HIGH,
    satisfy="Set each secret's `readers` input to the machine roles that kube_ha.control_plane.secret_readers"
    " defines for it.",
    levels=ALWAYS,
)
def secrets_have_few_readers(secret: Resource, config: Config) -> Iterator[str]:
    """Load balancer machines must not read secrets, because all clients can reach them. Only etcd machines may read
    etcd's peer CA.
    """
    readers = secret.properties.texts("readers")
    if "balancer" in readers:
        yield (
            "load balancer machines can read this secret; remove the role `balancer` from the secret's `readers` input."
        )
    if has_name(secret.properties, PEER_CA) and len(set(readers)) > 1:
        yield (
            f"several machine roles ({', '.join(sorted(set(readers)))}) can read the secret with etcd's peer"
            " CA. Any machine with this CA can join etcd. In the secret's `readers` input, list only the"
            " role that runs etcd."
        )


def has_name(properties: Properties, *accepted: str) -> bool:
    return properties.text("name") in accepted
