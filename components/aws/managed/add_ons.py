"""EKS add-ons, in the default versions for the cluster's Kubernetes version."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import pulumi
from pulumi_aws import cloudwatch, eks

from kube_ha.components.aws.managed.running import OBSERVABILITY
from kube_ha.components.aws.roles import POD_IDENTITY, create_role
from kube_ha.control_plane import spreading, workload_tags
from kube_ha.control_plane.configuration.hosts import merge
from kube_ha.settings.identities import IdentitySettings
from kube_ha.settings.managed import CloudAddOn

BEFORE_NODES: Final = ("vpc-cni", "kube-proxy", "eks-pod-identity-agent", "eks-node-monitoring-agent")
"""EKS add-ons that run on every node and are installed before the nodes are created.

A node cannot become ready without vpc-cni and kube-proxy. The node monitoring agent finds faults that the kubelet does
not detect, so that EKS can repair the node.
"""

COREDNS_LABELS: Final = {"k8s-app": "kube-dns"}

CONFIGURATIONS: Final[Mapping[str, Mapping[str, Any]]] = {
    "vpc-cni": {"enableNetworkPolicy": "true"},
    # By default, this add-on keeps every container's log forever, and injects tracing agents into applications.
    OBSERVABILITY: {
        "containerLogs": {"enabled": False},
        "manager": {"applicationSignals": {"autoMonitor": {"monitorAllServices": False}}},
    },
}


@dataclass(frozen=True, kw_only=True)
class AddOnIdentity:
    service_account: str
    policy: str


ADD_ON_IDENTITIES: Final[Mapping[str, AddOnIdentity]] = {
    "aws-ebs-csi-driver": AddOnIdentity(
        service_account="ebs-csi-controller-sa", policy="service-role/AmazonEBSCSIDriverPolicy"
    ),
    OBSERVABILITY: AddOnIdentity(service_account="cloudwatch-agent", policy="CloudWatchAgentServerPolicy"),
}


@dataclass(frozen=True, kw_only=True)
class AddOnsArgs:
    cluster_name: pulumi.Input[str]
    version: str | None
    """Kubernetes version of the cluster, which determines the add-on versions. None leaves the add-on versions
    unchanged.
    """
    invoke_options: pulumi.InvokeOptions
    partition: str
    zones: int
    container_insights: bool
    choices: Sequence[CloudAddOn] = ()
    """The user's additions and changes to kube-ha's add-ons."""
    identities: IdentitySettings = field(default_factory=IdentitySettings)
    tags: Mapping[str, str] = field(default_factory=dict)


class AddOns(pulumi.ComponentResource):
    """Installs EKS add-ons in two phases: first the add-ons that nodes need, then the add-ons that need nodes."""

    before_nodes: Sequence[pulumi.Resource]

    def __init__(self, name: str, args: AddOnsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:AddOns", name, None, opts)
        self.name, self.args = name, args
        self.choices = {choice.name: choice for choice in args.choices}
        self.before_nodes = [self.create_add_on(add_on) for add_on in self.enabled(BEFORE_NODES)]
        self.log_groups: list[pulumi.Resource] = []
        self.register_outputs({})

    def enabled(self, add_ons: Sequence[str]) -> list[str]:
        return [name for name in dict.fromkeys(add_ons) if name not in self.choices or self.choices[name].enabled]

    def create_metrics_log_group(self, days: int, key_arn: pulumi.Input[str]) -> None:
        """Create the log group of Container Insights. The add-on would create it without a retention period or key."""
        group = cloudwatch.LogGroup(
            f"{self.name}-container-insights",
            name=f"/aws/containerinsights/{self.name}/performance",
            retention_in_days=days,
            kms_key_id=key_arn,
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.log_groups.append(group)

    def create_after_nodes(self, nodes: pulumi.Resource) -> list[pulumi.Resource]:
        """Create the EKS add-ons that cannot become healthy until the cluster has nodes, such as CoreDNS."""
        observability = [OBSERVABILITY] if self.args.container_insights else []
        names = self.enabled(["coredns", "metrics-server", "aws-ebs-csi-driver", *observability, *self.choices])
        configurations = {"coredns": coredns_config(self.args.zones)}
        if tags := workload_tags.select(self.args.tags):
            configurations["aws-ebs-csi-driver"] = {"controller": {"extraVolumeTags": tags}}
        return [
            self.create_add_on(
                name,
                configurations.get(name),
                depends_on=[nodes, *(self.log_groups if name == OBSERVABILITY else ())],
            )
            for name in names
            if name not in BEFORE_NODES
        ]

    def create_add_on(
        self, add_on: str, configuration: Mapping[str, Any] | None = None, depends_on: Sequence[pulumi.Resource] = ()
    ) -> eks.Addon:
        associations, attachments = self.create_identity(add_on)
        choice = self.choices.get(add_on) or CloudAddOn(name=add_on)
        configuration = merge(configuration or CONFIGURATIONS.get(add_on, {}), choice.configuration)
        return eks.Addon(
            f"{self.name}-{add_on}",
            cluster_name=self.args.cluster_name,
            addon_name=add_on,
            addon_version=choice.version or self.default_version(add_on),
            configuration_values=pulumi.Output.json_dumps(configuration) if configuration else None,
            pod_identity_associations=associations,
            resolve_conflicts_on_create="OVERWRITE",
            resolve_conflicts_on_update="OVERWRITE",
            opts=pulumi.ResourceOptions(parent=self, depends_on=[*depends_on, *attachments]),
        )

    def default_version(self, add_on: str) -> pulumi.Output[str] | None:
        """Return the add-on version that EKS uses by default for the cluster's Kubernetes version.

        Return None if the stack sets no Kubernetes version. EKS does not update add-ons during a cluster upgrade, so
        kube-ha sets their versions explicitly.
        """
        if self.args.version is None:
            return None
        result = eks.get_addon_version_output(
            addon_name=add_on, kubernetes_version=self.args.version, opts=self.args.invoke_options
        )
        return result.version

    def create_identity(
        self, add_on: str
    ) -> tuple[Sequence[eks.AddonPodIdentityAssociationArgs] | None, Sequence[pulumi.Resource]]:
        if add_on not in ADD_ON_IDENTITIES:
            return None, ()
        identity = ADD_ON_IDENTITIES[add_on]
        iam_role, attachments = create_role(
            f"{self.name}-{add_on}",
            POD_IDENTITY,
            [identity.policy],
            self.args.partition,
            pulumi.ResourceOptions(parent=self),
            own=self.args.identities.metrics if add_on == OBSERVABILITY else self.args.identities.storage,
        )
        association = eks.AddonPodIdentityAssociationArgs(
            role_arn=iam_role.arn, service_account=identity.service_account
        )
        return [association], attachments


def coredns_config(zones: int) -> dict[str, Any]:
    """Return a CoreDNS configuration with one replica per zone, and at least two replicas in total."""
    return {
        "replicaCount": max(zones, 2),
        "affinity": spreading.anti_affinity(COREDNS_LABELS),
        "topologySpreadConstraints": spreading.spread_over_zones(COREDNS_LABELS),
        "podDisruptionBudget": {"enabled": True, "maxUnavailable": 1},
    }
