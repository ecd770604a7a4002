"""Pulumi type tokens of managed Kubernetes clusters."""

from typing import Final

EKS: Final = "aws:eks/cluster:Cluster"
AKS: Final = "azure-native:containerservice:ManagedCluster"
GKE: Final = "gcp:container/cluster:Cluster"
MANAGED: Final = (EKS, AKS, GKE)
