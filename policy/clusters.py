"""Pulumi type tokens of managed Kubernetes clusters and their node pools."""

from typing import Final

from kube_ha.policy.resources import Resource

EKS: Final = "aws:eks/cluster:Cluster"
AKS: Final = "azure-native:containerservice:ManagedCluster"
GKE: Final = "gcp:container/cluster:Cluster"
MANAGED: Final = (EKS, AKS, GKE)

EKS_POOL: Final = "aws:eks/nodeGroup:NodeGroup"
AKS_POOL: Final = "azure-native:containerservice:AgentPool"
GKE_POOL: Final = "gcp:container/nodePool:NodePool"
POOLS: Final = (EKS_POOL, AKS_POOL, GKE_POOL)

OTHER_CLUSTERS: Final = (
    "*:*KubernetesCluster",
    "*:*OpenShiftCluster",
    "*:kubernetes*:Cluster",
    "alicloud:cs/*Kubernetes",
    "aws-native:eks:Cluster",
    "exoscale:*:SksCluster",
    "gcp:container/*Cluster",
    "gcp:gkeonprem/*Cluster",
    "google-native:container/*:Cluster",
    "linode:*:LkeCluster",
    "oci:ContainerEngine/cluster:Cluster",
    "ovh:*:Kube",
    "rancher2:*:Cluster",
    "rancher2:*:ClusterV2",
    "rke:*:Cluster",
    "talos:machine/bootstrap:Bootstrap",
    "vultr:*:Kubernetes",
)


def is_automatic(cluster: Resource) -> bool:
    """Return whether the cluster uses EKS Auto Mode, AKS Automatic or GKE Autopilot, which place the nodes."""
    if cluster.is_a(AKS):
        return cluster.inputs.text("sku.name").lower() == "automatic"
    return bool(cluster.inputs.flag("computeConfig.enabled" if cluster.is_a(EKS) else "enableAutopilot"))
