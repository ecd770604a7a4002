"""Tests that `kube-ha down` removes blockers on Google Cloud and lists the retained resources."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.clouds.gcp import leftovers, protections
from kube_ha.cli.stack import provider_guards
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.gcp.session import Google
from kube_ha.policy.clusters import GKE
from tests.support.cli.engines import resource
from tests.support.cli.gcp.fixtures import NAME, Project, error_body

PLAN = f"projects/{NAME}/locations/europe-west1/backupPlans/dev-gke-daily"
BACKUPS = f"GET gkebackup/v1/{PLAN}/backups"
FIREWALLS = f"compute/compute/v1/projects/{NAME}/global/firewalls"
PLANS = f"GET gkebackup/v1/projects/{NAME}/locations/-/backupPlans"
CLUSTERS = f"GET container/v1/projects/{NAME}/locations/-/clusters"
DISKS = f"GET compute/compute/v1/projects/{NAME}/aggregated/disks"
CLUSTER_LABELS = {"kube-ha-cluster": "prod-gke"}


def gcp_resource(kind: str, **more: Any) -> dict[str, Any]:
    return resource(f"gcp:{kind}", "prod-gke", **more)


def test_backups_are_deleted_before_their_plan(
    project: Project, google: Google, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(protections, "POLL_SECONDS", 0)
    name = f"{PLAN}/backups/monday"
    project.answers = {BACKUPS: {"backups": [{"name": name}]}, f"DELETE gkebackup/v1/{name}": {"name": "operation"}}

    class Ending(dict[str, Any]):
        """Responses in which the backup list is empty after a DELETE request."""

        def __getitem__(self, place: str) -> Any:
            deleted = any(request.startswith("DELETE") for request, _ in project.asked)
            return {} if place == BACKUPS and deleted else super().__getitem__(place)

    project.answers = Ending(project.answers)
    protections.disable(google, [gcp_resource("gkebackup/backupPlan:BackupPlan", id=PLAN)])
    deleted = f"DELETE gkebackup/v1/{name}"
    assert [request for request, _ in project.asked] == [BACKUPS, BACKUPS, deleted, BACKUPS]


def test_retained_backup_plans_keep_their_backups(project: Project, google: Google) -> None:
    protections.disable(google, [gcp_resource("gkebackup/backupPlan:BackupPlan", kept=True, id=PLAN)])
    assert project.asked == []


def test_second_down_ignores_a_deleted_plan_and_removes_firewall_rules(project: Project, google: Google) -> None:
    network, other = (f"https://www.googleapis.com/compute/v1/projects/{NAME}/global/networks/{n}" for n in "ab")
    rules = [("k8s-fw-1", network), ("k8s-fw-2", other), ("office", network)]
    project.answers = {
        f"GET {FIREWALLS}": {"items": [{"name": name, "network": where} for name, where in rules]},
        f"DELETE {FIREWALLS}/k8s-fw-1": {"name": "operation"},
    }
    remaining = [
        gcp_resource("gkebackup/backupPlan:BackupPlan", id=PLAN),
        gcp_resource("compute/network:Network", selfLink=network),
    ]
    protections.disable(google, remaining)
    assert [request for request, _ in project.asked if "DELETE" in request] == [f"DELETE {FIREWALLS}/k8s-fw-1"]
    project.asked.clear()
    protections.disable(google, [*remaining, gcp_resource("container/cluster:Cluster")])
    assert [request for request, _ in project.asked] == [BACKUPS], "an existing cluster removes its own firewall rules"


def test_locked_backup_stops_the_destroy(project: Project, google: Google) -> None:
    name = f"{PLAN}/backups/monday"
    project.answers = {
        BACKUPS: {"backups": [{"name": name}]},
        f"DELETE gkebackup/v1/{name}": (400, error_body("Backup is locked until 2027")),
    }
    with pytest.raises(RefusedError, match=r"Backup is locked until 2027\. To resume, run the same command again"):
        protections.disable(google, [gcp_resource("gkebackup/backupPlan:BackupPlan", id=PLAN)])


def test_retained_resources_are_listed_with_delete_commands() -> None:
    key = f"projects/{NAME}/locations/europe-west1/keyRings/r/cryptoKeys/k"
    plan, retained_key, ring = protections.describe_retained(
        "europe-west1",
        [
            gcp_resource(
                "gkebackup/backupPlan:BackupPlan", kept=True, name="far", location="europe-west4", project=NAME
            ),
            gcp_resource("kms/cryptoKey:CryptoKey", kept=True, name="k", id=key),
            gcp_resource("kms/cryptoKey:CryptoKey", name="goes-with-the-stack", id="x"),
            gcp_resource("kms/keyRing:KeyRing", name="r"),
        ],
    )
    assert f"backup-plans delete far --location=europe-west4 --project={NAME}`" in plan
    assert f"`gcloud kms keys versions destroy <version> --key={key}`" in retained_key
    assert ring.startswith("key ring r: Google does not delete key rings")


def test_sweep_deactivates_backup_plans_and_lists_disks(project: Project, google: Google) -> None:
    deactivated = f"{PLAN[:-1]}x"
    plans = [
        {"name": PLAN, "labels": CLUSTER_LABELS},
        {"name": f"{PLAN}2", "labels": {}},
        {"name": deactivated, "labels": CLUSTER_LABELS},
    ]
    project.answers = {
        CLUSTERS: {},
        PLANS: {"backupPlans": [{**plan, "deactivated": plan["name"] == deactivated} for plan in plans]},
        f"PATCH gkebackup/v1/{PLAN}": {"name": "operation"},
        DISKS: {"items": {"zones/europe-west1-b": {"disks": [{"name": "pvc-1"}]}, "zones/europe-west1-c": {}}},
    }
    (disk,) = leftovers.sweep(google, "prod-gke", [])
    assert disk == (
        f"disk pvc-1: delete it with `gcloud compute disks delete pvc-1 --zone=europe-west1-b --project={NAME}`"
    )
    assert [body for request, body in project.asked if request.startswith("PATCH")] == [{"deactivated": True}]


def test_sweep_keeps_the_backup_plans_of_an_existing_cluster(project: Project, google: Google) -> None:
    assert list(leftovers.sweep(google, "prod-gke", [gcp_resource("container/cluster:Cluster")])) == []
    project.answers = {CLUSTERS: {"clusters": [{"resourceLabels": CLUSTER_LABELS}]}}
    assert list(leftovers.sweep(google, "prod-gke", [])) == []
    assert [request for request, _ in project.asked] == [CLUSTERS]


def test_deletion_protection_is_disabled_in_the_pulumi_state() -> None:
    cluster = {"type": GKE, "inputs": {}, "outputs": {"deletionProtection": True, "name": "c"}}
    resources = [gcp_resource("compute/network:Network"), cluster]
    calls: list[Any] = []

    def read(*arguments: str, typed: str | None = None) -> str:
        calls.append((arguments[1], typed))
        return json.dumps({"version": 3, "deployment": {"resources": resources}})

    engine = SimpleNamespace(stack="prod-gke", read=read)
    provider_guards.disable(engine, resources)
    assert [command for command, _ in calls] == ["export", "import"]
    written = json.loads(calls[1][1])["deployment"]["resources"][1]
    assert written["outputs"] == {"deletionProtection": False, "name": "c"}
    provider_guards.disable(engine, json.loads(calls[1][1])["deployment"]["resources"])
    assert len(calls) == 2, "nothing to write"


def test_an_acceptance_test_deletes_the_disks_of_its_pods(project: Project, google: Google, monkeypatch) -> None:
    monkeypatch.setattr(leftovers, "DELETE_SECONDS", 0)
    deletion = f"DELETE compute/compute/v1/projects/{NAME}/zones/europe-west1-b/disks/pvc-1"
    project.answers |= {
        DISKS: {"items": {"zones/europe-west1-b": {"disks": [{"name": "pvc-1"}]}}},
        deletion: {},
        f"GET container/v1/projects/{NAME}/locations/-/clusters": {
            "clusters": [{"name": name, "resourceLabels": {leftovers.CLUSTER_LABEL: name}} for name in ("copy", "prod")]
        },
    }
    leftovers.delete_disks(google, "copy")
    assert (deletion, None) in project.asked
    assert [line.partition(":")[0] for line in leftovers.find_labeled(google, "copy")] == ["cluster copy", "disk pvc-1"]
