"""Removes what blocks a stack's deletion on Google Cloud, and lists the resources that are kept afterwards."""

from collections.abc import Iterator, Sequence
from typing import Final

from kube_ha.node.base.waiting import attempts
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.gcp.session import ApiError, Google
from kube_ha.policy.clusters import GKE
from kube_ha.toolchain.progress import step

PLAN: Final = "gcp:gkebackup/backupPlan:BackupPlan"
NETWORK: Final = "gcp:compute/network:Network"

TIMEOUT_SECONDS: Final = 900
POLL_SECONDS: Final = 5
NOT_FOUND: Final = 404

GKE_RULE_PREFIXES: Final = ("gke-", "k8s-", "k8s2-")
"""Name prefixes of the firewall rules that GKE creates. kube-ha itself creates no firewall rules."""


def disable(google: Google, resources: Sequence[Resource]) -> None:
    """Delete the backups and firewall rules that would block the stack's deletion. Raise `RefusedError` on failure."""
    has_cluster = any(resource["type"] == GKE for resource in resources)
    try:
        for resource in resources:
            if resource["type"] == PLAN and not resource.get("retainOnDelete"):
                delete_backups(google, resource["outputs"]["id"])
            if resource["type"] == NETWORK and not has_cluster:
                delete_rules(google, resource["outputs"]["selfLink"])
    except ApiError as error:
        raise RefusedError(f"Google Cloud: {error}. To resume, run the same command again") from None


def delete_backups(google: Google, plan: str) -> None:
    """Delete all backups of a GKE backup plan. Google Cloud refuses to delete a plan that still has backups."""
    if not list_backups(google, plan):
        return
    with step(f"deleting the backups of {plan.rpartition('/')[2]}"):
        for _ in attempts(TIMEOUT_SECONDS, POLL_SECONDS):
            if not (remaining := list_backups(google, plan)):
                break
            for backup in remaining:
                if backup.get("state") != "DELETING":
                    google.request("gkebackup", backup["name"], "DELETE", params={"force": "true"})
        else:
            raise RefusedError(f"the backups of {plan} are still being deleted. Run the same command again later")


def list_backups(google: Google, plan: str) -> list[dict[str, str]]:
    try:
        items: list[dict[str, str]] = google.request("gkebackup", f"{plan}/backups").get("backups", [])
    except ApiError as error:
        if error.status == NOT_FOUND:
            return []
        raise
    return items


def delete_rules(google: Google, network: str) -> None:
    """Delete the firewall rules that GKE left in the stack's network. They block the deletion of the network."""
    rules = google.request("compute", f"{google.project_path}/global/firewalls").get("items", [])
    for rule in rules:
        if rule["network"] == network and rule["name"].startswith(GKE_RULE_PREFIXES):
            google.request("compute", f"{google.project_path}/global/firewalls/{rule['name']}", "DELETE")


KEPT: Final = {
    PLAN: (
        "backup plan {name}: after its backups have expired or been deleted, delete the plan with `gcloud"
        " beta container backup-restore backup-plans delete {name} --location={location}"
        " --project={project}`"
    ),
    "gcp:kms/cryptoKey:CryptoKey": (
        "KMS key {name}: list its versions with `gcloud kms keys versions list --key={id}`. Destroy each"
        " version with `gcloud kms keys versions destroy <version> --key={id}`. Destroying the key makes the"
        " cluster's backups unreadable"
    ),
}


def describe_retained(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    for resource in resources:
        if resource.get("retainOnDelete") and resource["type"] in KEPT:
            yield KEPT[resource["type"]].format(**resource["outputs"])
        if resource["type"] == "gcp:kms/keyRing:KeyRing":
            yield (
                f"key ring {resource['outputs']['name']}: Google does not delete key rings. The key ring"
                " costs nothing and does not block a new stack"
            )
