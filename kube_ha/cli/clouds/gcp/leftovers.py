"""Cleans up the Google Cloud resources that remain after a GKE cluster is deleted. No Pulumi state tracks them."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from kube_ha.components.gcp.ownership import CLUSTER_LABEL
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.gcp.session import ApiError, Google
from kube_ha.policy.clusters import GKE

DELETE_SECONDS: Final = 120
POLL_SECONDS: Final = 3


def sweep(google: Google, stack: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Clean up after a deleted GKE cluster: deactivate its backup plans, and yield a message for each remaining disk.

    May raise `RefusedError`.
    """
    if any(resource["type"] == GKE for resource in resources):
        return
    try:
        # A cluster from another Pulumi state may have the same label.
        if google.clusters(stack):
            return
        deactivate_backup_plans(google, stack)
        yield from describe_disks(google, stack)
    except ApiError as error:
        # If the API is disabled, the project cannot have any leftovers.
        if not error.is_api_disabled:
            raise RefusedError(f"Google Cloud: {error}") from None


def deactivate_backup_plans(google: Google, stack: str) -> None:
    """Deactivate the stack's remaining GKE backup plans.

    Otherwise they would keep trying to back up the deleted cluster. A deactivated plan cannot be activated again.
    """
    plans = google.request("gkebackup", f"{google.project_path}/locations/-/backupPlans").get("backupPlans", [])
    for plan in plans:
        if plan.get("labels", {}).get(CLUSTER_LABEL) == stack and not plan.get("deactivated"):
            query = {"updateMask": "deactivated"}
            google.request("gkebackup", plan["name"], "PATCH", params=query, json={"deactivated": True})


def describe_disks(google: Google, stack: str) -> Iterator[str]:
    """Yield a message for each disk of the cluster's PersistentVolumes. Each message shows a delete command.

    GKE does not always delete these disks with the cluster.
    """
    for place, disk in labeled_disks(google, stack):
        location_flag = place.replace("zones/", "--zone=").replace("regions/", "--region=")
        name = disk["name"]
        yield (
            f"disk {name}: delete it with `gcloud compute disks delete {name} {location_flag}"
            f" --project={google.project}`"
        )


def labeled_disks(google: Google, stack: str) -> list[tuple[str, dict[str, Any]]]:
    return list(google.list_aggregated("disks", filter=f'labels.{CLUSTER_LABEL} = "{stack}"'))


def delete_disks(google: Google, stack: str) -> None:
    try:
        for place, disk in labeled_disks(google, stack):
            google.request("compute", f"{google.project_path}/{place}/disks/{disk['name']}", "DELETE")
        wait_until_empty(lambda: labeled_disks(google, stack), DELETE_SECONDS, POLL_SECONDS)
    except ApiError as error:
        if not error.is_api_disabled:
            raise RefusedError(f"Google Cloud: {error}") from None


def find_labeled(google: Google, stack: str) -> list[str]:
    """Return a line for each cluster and disk that has the stack's label."""
    try:
        return [*(f"cluster {cluster['name']}" for cluster in google.clusters(stack)), *describe_disks(google, stack)]
    except ApiError as error:
        if error.is_api_disabled:
            return []
        raise RefusedError(f"Google Cloud: {error}") from None
