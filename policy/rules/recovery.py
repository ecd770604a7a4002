"""Rules for recovering a control plane and protecting it from accidental deletion."""

from collections.abc import Iterator
from typing import Final

from kube_ha.policy.clusters import AKS, EKS, GKE, MANAGED, is_automatic
from kube_ha.policy.resources import Resource
from kube_ha.policy.rule import CRITICAL_ONLY, Config, Framework, Identifier, Severity, checkov, resource_rule
from kube_ha.policy.scope import is_cluster_part

AWS_GROUP: Final = "aws:autoscaling/group:Group"
GCP_GROUPS: Final = (
    "gcp:compute/instanceGroupManager:InstanceGroupManager",
    "gcp:compute/regionInstanceGroupManager:RegionInstanceGroupManager",
)
AWS_KEY: Final = "aws:kms/key:Key"
GCP_KEY: Final = "gcp:kms/cryptoKey:CryptoKey"
PAID_TIERS: Final = ("Standard", "Premium")


@resource_rule(
    types=(AWS_GROUP, *GCP_GROUPS),
    severity=Severity.CRITICAL,
    satisfy="On AWS, set healthCheckType to EC2. On GCP, do not set autoHealingPolicies. This applies to groups of"
    " control plane or etcd machines.",
)
def groups_trust_the_machines_own_check(group: Resource, config: Config) -> Iterator[str]:
    """Scaling groups must not replace machines based on the API's health. After a loss of etcd quorum, they would
    replace all nodes at once.
    """
    if not group.in_control_plane:
        return
    if group.is_a(AWS_GROUP):
        kind = group.properties.text("healthCheckType") or "EC2"
        if kind != "EC2":
            yield (
                f"healthCheckType is {kind}, so an API outage could make the Auto Scaling group replace all"
                " its machines. Set healthCheckType to EC2."
            )
    elif group.properties.has("autoHealingPolicies"):
        yield (
            "autoHealingPolicies is set, so an API outage could make the instance group replace all its"
            " machines; remove this property."
        )


@resource_rule(
    types=(*MANAGED, AWS_KEY, GCP_KEY),
    severity=Severity.HIGH,
    satisfy="On EKS and GKE clusters, set deletionProtection to true. On AKS clusters and KMS keys, set"
    " ResourceOptions(protect=True).",
    scope=is_cluster_part,
)
def what_cannot_be_remade_refuses_deletion(resource: Resource, config: Config) -> Iterator[str]:
    """Protect managed clusters and KMS keys from deletion. A deleted cluster loses all Kubernetes objects. A deleted
    key makes its data unreadable.
    """
    flag = resource.properties.flag("deletionProtection") if resource.is_a(EKS, GKE) else None
    # GKE enables deletion protection by default (pulumi-gcp, container.Cluster).
    if not resource.protect and flag is not True and not (resource.is_a(GKE) and flag is None):
        option = "deletionProtection" if resource.is_a(EKS, GKE) else "protect"
        yield f"the resource is not protected against deletion; set `{option}` to true."


@resource_rule(
    types=(EKS,),
    severity=Severity.MEDIUM,
    satisfy="Set zonalShiftConfig.enabled.",
    levels=CRITICAL_ONLY,
)
def clusters_leave_a_sick_zone(cluster: Resource, config: Config) -> Iterator[str]:
    """Enable EKS zonal shift, which moves traffic away from an impaired zone. Otherwise a partly failed zone keeps
    receiving requests.
    """
    if cluster.properties.flag("zonalShiftConfig.enabled") is not True:
        yield "zonalShiftConfig.enabled is not set, so an impaired zone keeps receiving traffic. Set it to true."


@resource_rule(
    types=(AKS,),
    severity=Severity.HIGH,
    satisfy="Set sku.tier to Standard or Premium.",
    identifiers=checkov("CKV_AZURE_170"),
)
def clusters_have_an_uptime_agreement(cluster: Resource, config: Config) -> Iterator[str]:
    """Use a paid AKS tier. The Free tier has fewer control plane replicas and no uptime SLA."""
    tier = cluster.properties.text("sku.tier")
    if tier not in PAID_TIERS and not is_automatic(cluster):
        yield f"sku.tier is {tier or 'not set'}, so the AKS cluster has no uptime SLA; set it to Standard or Premium."


@resource_rule(
    types=(AKS, GKE),
    severity=Severity.MEDIUM,
    satisfy="On AKS, set autoUpgradeProfile.upgradeChannel. On GKE, set releaseChannel.channel.",
    identifiers=(*checkov("CKV_AZURE_171", "CKV_GCP_70"), Identifier(Framework.CIS_GKE, "5.5.4")),
)
def clusters_follow_a_release_channel(cluster: Resource, config: Config) -> Iterator[str]:
    """Enable automatic upgrades through a release channel. Otherwise the cloud forces an upgrade when support ends, at
    a time that you cannot choose.
    """
    path, unset = (
        ("autoUpgradeProfile.upgradeChannel", "none")
        if cluster.is_a(AKS)
        else ("releaseChannel.channel", "UNSPECIFIED")
    )
    channel = cluster.properties.text(path)
    if channel in ("", unset) and not is_automatic(cluster):
        yield (
            f"{path} is {channel or 'not set'}; choose a release channel, so that the cluster is upgraded"
            " automatically."
        )
