"""Google Cloud's own deletion protections, and the resources that outlive a stack."""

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
"""How the names of its firewall rules begin; the program makes none."""


def lift(google: Google, resources: Sequence[Resource]) -> None:
    """Remove what a stack's own deletion would fail on. Raises `RefusedError`."""
    cluster = any(one["type"] == GKE for one in resources)
    try:
        for one in resources:
            if one["type"] == PLAN and not one.get("retainOnDelete"):
                delete_backups(google, one["outputs"]["id"])
            if one["type"] == NETWORK and not cluster:
                delete_rules(google, one["outputs"]["selfLink"])
    except AnswerError as error:
        raise RefusedError(f"Google Cloud: {error}; `make down` again goes on from here") from None


def delete_backups(google: Google, plan: str) -> None:
    """A plan that has some cannot go."""
    if not backups(google, plan):
        return
    with step(f"deleting the backups of {plan.rpartition('/')[2]}"):
        end = time.monotonic() + LONGEST_SECONDS
        while found := backups(google, plan):
            if time.monotonic() > end:
                raise RefusedError(f"backups of {plan} are still being deleted; run `make down` again later")
            for one in found:
                if one.get("state") != "DELETING":
                    google.ask("gkebackup", one["name"], "DELETE", params={"force": "true"})
            time.sleep(LOOK_SECONDS)


def backups(google: Google, plan: str) -> list[dict[str, str]]:
    """Of a plan; none of one that is gone."""
    try:
        found: list[dict[str, str]] = google.ask("gkebackup", f"{plan}/backups").get("backups", [])
    except AnswerError as error:
        if error.status == GONE:
            return []
        raise
    return found


def delete_rules(google: Google, network: str) -> None:
    """Firewall rules that a cluster left in the stack's network, which cannot go before them."""
    rules = google.ask("compute", f"{google.home}/global/firewalls").get("items", [])
    for rule in rules:
        if rule["network"] == network and rule["name"].startswith(MADE_BY_GKE):
            google.ask("compute", f"{google.home}/global/firewalls/{rule['name']}", "DELETE")


KEPT: Final = {
    PLAN: (
        "backup plan {name}: `gcloud beta container backup-restore backup-plans delete {name} --location={location}"
        " --project={project}`, once its backups are over or deleted"
    ),
    "gcp:kms/cryptoKey:CryptoKey": (
        "key {name}: `gcloud kms keys versions destroy <version> --key={id}`, for each that `gcloud kms keys versions"
        " list --key={id}` shows; without it nobody reads the backups"
    ),
}
"""Type of what is meant to outlive its stack → what it is, and what removes it."""


def kept(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    """The resources that outlive the stack, each with the command that removes it."""
    for one in resources:
        if one.get("retainOnDelete") and one["type"] in KEPT:
            yield KEPT[one["type"]].format(**one["outputs"])
        if one["type"] == "gcp:kms/keyRing:KeyRing":
            yield f"key ring {one['outputs']['name']}: Google deletes none; it costs nothing, and is in no `up`'s way"
