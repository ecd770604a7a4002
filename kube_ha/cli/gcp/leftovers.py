"""A GKE cluster's leftovers in a project, unknown to any stack's state."""

from collections.abc import Iterator, Sequence

from kube_ha.cli.deletion import Resource
from kube_ha.cli.gcp.session import AnswerError, Google
from kube_ha.cli.refused import RefusedError
from kube_ha.components.gcp.marks import CLUSTER_LABEL
from kube_ha.policy.clusters import GKE


def sweep(google: Google, stack: str, resources: Sequence[Resource]) -> Iterator[str]:
    """End the backup plans of a cluster that is gone, and name the disks of its pods. Raises `RefusedError`."""
    if any(one["type"] == GKE for one in resources):
        return
    try:
        # Another state's cluster may have the same label.
        if google.clusters(stack):
            return
        end_plans(google, stack)
        yield from disks(google, stack)
    except AnswerError as error:
        # A project in which nothing was made yet has nothing left of anything.
        if not error.off:
            raise RefusedError(f"Google Cloud: {error}") from None


def end_plans(google: Google, stack: str) -> None:
    """Plans that outlive the stack for their backups go on trying to make new ones. That they end is for good."""
    found = google.ask("gkebackup", f"{google.home}/locations/-/backupPlans").get("backupPlans", [])
    for plan in found:
        if plan.get("labels", {}).get(CLUSTER_LABEL) == stack and not plan.get("deactivated"):
            asked = {"updateMask": "deactivated"}
            google.ask("gkebackup", plan["name"], "PATCH", params=asked, json={"deactivated": True})


def disks(google: Google, stack: str) -> Iterator[str]:
    """Those of pods' volumes, which GKE does not always remove."""
    for place, disk in google.everywhere("disks", filter=f'labels.{CLUSTER_LABEL} = "{stack}"'):
        where = place.replace("zones/", "--zone=").replace("regions/", "--region=")
        name = disk["name"]
        yield f"disk {name}: `gcloud compute disks delete {name} {where} --project={google.project}`"
