"""Upgrade the node pools that AKS does not upgrade together with the control plane."""

import time
from typing import Final

from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.clouds.azure.cluster import cluster_id
from kube_ha.operations.clouds.azure.command_invoke import parse_cluster_id
from kube_ha.operations.clouds.azure.session import Azure, explain_errors
from kube_ha.operations.cluster import Cluster
from kube_ha.settings.versions.kubernetes_version import minor
from kube_ha.toolchain.progress import step

AKS_VERSION: Final = "2025-05-01"


FAILED: Final = ("Failed", "Canceled", "Deleting")


POLL_SECONDS: Final = 15.0


def await_pool(azure: Azure, pool_id: str) -> None:
    while (state := azure.get(pool_id, AKS_VERSION)["properties"]["provisioningState"]) != "Succeeded":
        if state in FAILED:
            raise RefusedError(f"node pool {pool_id.rpartition('/')[2]} is in the state {state}. See its activity log")
        time.sleep(POLL_SECONDS)


def upgrade_pools(azure: Azure, cluster: str, target: str) -> None:
    """Upgrade the outdated pools of the cluster with this resource ID, one at a time."""
    with explain_errors():
        for pool in list(azure.list_all(f"{cluster}/agentPools", AKS_VERSION)):
            properties = pool["properties"]
            # An interrupted update may have started the upgrade, and AKS refuses a second operation on the pool.
            if properties.get("provisioningState") == "Upgrading":
                with step(f"waiting for the upgrade of node pool {pool['name']}"):
                    await_pool(azure, pool["id"])
                properties = azure.get(pool["id"], AKS_VERSION)["properties"]
            if minor(properties["currentOrchestratorVersion"]) < minor(target):
                with step(f"upgrading node pool {pool['name']} to {target}"):
                    azure.put(pool["id"], AKS_VERSION, {"properties": {**properties, "orchestratorVersion": target}})
                    await_pool(azure, pool["id"])


def follow_control_plane(cluster: Cluster, target: str) -> None:
    cluster.require_real_service()
    resource_id = cluster_id(cluster)
    try:
        azure = Azure(
            cluster.settings.region, {**cluster.provider, "subscriptionId": parse_cluster_id(resource_id).subscription}
        )
    except RefusedError as error:
        raise UnreachableError(str(error)) from None
    upgrade_pools(azure, resource_id, target)
