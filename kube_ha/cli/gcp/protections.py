"""Removes what blocks a stack's deletion on Google Cloud, and lists the resources that are kept afterwards."""

import time
from collections.abc import Iterator, Sequence
from typing import Final

from kube_ha.cli.deletion import Resource
from kube_ha.cli.gcp.session import AnswerError, Google
from kube_ha.cli.refused import RefusedError
from kube_ha.policy.clusters import GKE
from kube_ha.toolchain.progress import step

PLAN: Final = "gcp:gkebackup/backupPlan:BackupPlan"
NETWORK: Final = "gcp:compute/network:Network"

LONGEST_SECONDS: Final = 900
LOOK_SECONDS: Final = 5
GONE: Final = 404

MADE_BY_GKE: Final = ("gke-", "k8s-", "k8s2-")
"""Name prefixes of the firewall rules that GKE creates. The program itself creates none."""


def lift(google: Google, resources: Sequence[Resource]) -> None:
    """Delete the backups and firewall rules that would block the stack's deletion. Raise `RefusedError` on failure."""
    has_cluster = any(resource["type"] == GKE for resource in resources)
    try:
        for resource in resources:
            if resource["type"] == PLAN and not resource.get("retainOnDelete"):
                delete_backups(google, resource["outputs"]["id"])
            if resource["type"] == NETWORK and not has_cluster:
                delete_rules(google, resource["outputs"]["selfLink"])
    except AnswerError as error:
        raise RefusedError(f"Google Cloud: {error}. To resume, run the same command again") from None


def delete_backups(google: Google, plan: str) -> None:
    """Delete a plan's backups. A plan that has backups cannot be deleted."""
    if not backups(google, plan):
        return
    with step(f"deleting the backups of {plan.rpartition('/')[2]}"):
        deadline = time.monotonic() + LONGEST_SECONDS
        while remaining := backups(google, plan):
            if time.monotonic() > deadline:
                raise RefusedError(f"the backups of {plan} are still being deleted. Run the same command again later")
            for backup in remaining:
                if backup.get("state") != "DELETING":
                    google.ask("gkebackup", backup["name"], "DELETE", params={"force": "true"})
            time.sleep(LOOK_SECONDS)


def backups(google: Google, plan: str) -> list[dict[str, str]]:
    try:
        items: list[dict[str, str]] = google.ask("gkebackup", f"{plan}/backups").get("backups", [])
    except AnswerError as error:
        if error.status == GONE:
            return []
        raise
    return items


def delete_rules(google: Google, network: str) -> None:
    """Delete the firewall rules that GKE left in the stack's network. They block the deletion of the network."""
    rules = google.ask("compute", f"{google.home}/global/firewalls").get("items", [])
    for rule in rules:
        if rule["network"] == network and rule["name"].startswith(MADE_BY_GKE):
            google.ask("compute", f"{google.home}/global/firewalls/{rule['name']}", "DELETE")


KEPT: Final = {
    PLAN: (
        "backup plan {name}: `gcloud beta container backup-restore backup-plans delete {name}"
        " --location={location} --project={project}`, after its backups have expired or been deleted"
    ),
    "gcp:kms/cryptoKey:CryptoKey": (
        "key {name}: `gcloud kms keys versions destroy <version> --key={id}` for each version that `gcloud"
        " kms keys versions list --key={id}` shows. Without this key, the backups cannot be read"
    ),
}


def kept(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Yield a line, with the delete command, for each retained resource."""
    for resource in resources:
        if resource.get("retainOnDelete") and resource["type"] in KEPT:
            yield KEPT[resource["type"]].format(**resource["outputs"])
        if resource["type"] == "gcp:kms/keyRing:KeyRing":
            yield (
                f"key ring {resource['outputs']['name']}: Google does not delete key rings. It is free and does not"
                " block a new stack"
            )
