"""Upgrades GKE node pools after their control plane has been upgraded.

By itself, GKE would wait for a later maintenance window. A maintenance exclusion can even block the upgrade entirely.
The Pulumi program cannot set the pools' version, because each update would undo GKE's patch upgrades.
"""

import time
from typing import Any, Final

from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.base.stack_state import GKE
from kube_ha.operations.clouds.gcp.session import ApiError, Google
from kube_ha.operations.cluster import Cluster
from kube_ha.settings.versions.kubernetes_version import minor
from kube_ha.toolchain.progress import step

CONTROL_PLANE_VERSION: Final = "-"
"""Value that tells the GKE API to upgrade a node pool to the same version as the control plane."""
POLL_SECONDS: Final = 15.0


def upgrade_pool(google: Google, cluster: dict[str, Any], pool: str) -> None:
    """Upgrade one pool and wait. GKE gives each node an hour to drain. May raise `ApiError` or `RefusedError`."""
    place = f"{google.project_path}/locations/{cluster['location']}"
    update = {"desiredNodePoolId": pool, "desiredNodeVersion": CONTROL_PLANE_VERSION}
    operation = google.request("container", f"{place}/clusters/{cluster['name']}", "PUT", json={"update": update})
    while operation["status"] != "DONE":
        time.sleep(POLL_SECONDS)
        operation = google.request("container", f"{place}/operations/{operation['name']}")
    if error := operation.get("error"):
        raise RefusedError(f"node pool {pool}: {error.get('message')}")


def upgrade_pools(google: Google, cluster: dict[str, Any], target: str) -> None:
    outdated = [pool["name"] for pool in cluster.get("nodePools", ()) if minor(pool["version"]) < minor(target)]
    for number, pool in enumerate(outdated, 1):
        with step(f"upgrading node pool {pool} to {target} ({number} of {len(outdated)})"):
            upgrade_pool(google, cluster, pool)


def follow_control_plane(cluster: Cluster, target: str) -> None:
    cluster.require_real_service()
    outputs = cluster.outputs(GKE)
    try:
        google = Google(cluster.settings.region, cluster.provider)
    except RefusedError as error:
        raise UnreachableError(str(error)) from None
    path = f"{google.project_path}/locations/{outputs['location']}/clusters/{outputs['name']}"
    try:
        upgrade_pools(google, google.request("container", path), target)
    except ApiError as error:
        raise RefusedError(str(error)) from None
