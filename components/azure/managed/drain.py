"""Drains the AKS node pools that an update deletes. AKS itself deletes a pool without a drain."""

from collections.abc import Sequence

import pulumi

from kube_ha.components.azure.managed import running
from kube_ha.components.azure.managed.cluster import Cluster
from kube_ha.components.base import is_turned_off
from kube_ha.components.deployed import Deployed
from kube_ha.control_plane import downloads
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.tools.install_method import InstallMethodError


def drain_removed_pools(cluster: Cluster, kubeconfig: pulumi.Output[str], deployed: Deployed) -> None:
    """Drain the removed pools once all other pools exist. Pulumi deletes resources only after the program has ended."""
    before = {pool["name"] for pool in deployed.of_type(running.POOL).values()}
    if not before or not downloads.is_real_update() or is_turned_off(running.DRAIN):
        return

    def drain_others(values: Sequence[str]) -> None:
        cluster_id, admin_kubeconfig, *remaining = values
        if removed := sorted(before - set(remaining)):
            drain(cluster, cluster_id, admin_kubeconfig, removed)

    # Use the names that Azure reports, because a user's transform may have changed them.
    pulumi.Output.all(cluster.resource.id, kubeconfig, *(pool.name for pool in cluster.pools)).apply(drain_others)


def drain(cluster: Cluster, cluster_id: str, kubeconfig: str, pools: Sequence[str]) -> None:
    from kube_ha.operations.clouds.azure.drain import drain_all  # noqa: PLC0415 - rarely needed

    pulumi.info(f"draining the node pools {', '.join(pools)} before they are deleted", cluster)
    try:
        drain_all(cluster_id, kubeconfig, pools)
    except (RefusedError, InstallMethodError) as error:
        pulumi.warn(f"could not drain the node pools {', '.join(pools)}. They are deleted anyway: {error}", cluster)
