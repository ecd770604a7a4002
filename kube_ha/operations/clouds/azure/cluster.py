"""Access to a deployed AKS cluster."""

from collections.abc import Iterator
from contextlib import contextmanager

from kube_ha.operations.access import kubeconfig
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.stack_state import AKS
from kube_ha.operations.clouds.azure.command_invoke import RemoteKubectl, parse_cluster_id
from kube_ha.operations.cluster import Cluster


def cluster_id(cluster: Cluster) -> str:
    return str(cluster.outputs(AKS)["id"])


class AzureCluster(Cluster):
    @contextmanager
    def connect(self) -> Iterator[Kubectl]:
        if kubeconfig.is_api_reachable(self.kubeconfig) and not kubeconfig.missing_plugin_hint(self.kubeconfig):
            with super().connect() as kubectl:
                yield kubectl
        else:
            yield RemoteKubectl("", parse_cluster_id(cluster_id(self)))
