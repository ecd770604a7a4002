"""What stands in the way of a `make down` on Google Cloud goes, and what stays is named."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli import provider_guards
from kube_ha.cli.gcp import leftovers, protections
from kube_ha.cli.gcp.session import Google
from kube_ha.cli.refused import RefusedError
from kube_ha.policy.clusters import GKE
from tests.support.cli.engines import resource
from tests.support.cli.gcp.fixtures import NAME, Project, refused

PLAN = f"projects/{NAME}/locations/europe-west1/backupPlans/dev-gke-daily"
BACKUPS = f"GET gkebackup/v1/{PLAN}/backups"
FIREWALLS = f"compute/compute/v1/projects/{NAME}/global/firewalls"
PLANS = f"GET gkebackup/v1/projects/{NAME}/locations/-/backupPlans"
CLUSTERS = f"GET container/v1/projects/{NAME}/locations/-/clusters"
DISKS = f"GET compute/compute/v1/projects/{NAME}/aggregated/disks"
OURS = {"kube-ha-cluster": "prod-gke"}


def of(kind: str, **more: Any) -> dict[str, Any]:
    return resource(f"gcp:{kind}", "prod-gke", **more)


def test_backups_go_before_the_plan_that_made_them(
    project: Project, google: Google, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(protections, "POLL_SECONDS", 0)
    name = f"{PLAN}/backups/monday"
    project.answers = {BACKUPS: {"backups": [{"name": name}]}, f"DELETE gkebackup/v1/{name}": {"name": "operation"}}

    class Ending(dict[str, Any]):
        """Backups that are gone once their deletion was asked for."""

        def __getitem__(self, place: str) -> Any:
            deleted = any(asked.startswith("DELETE") for asked, _ in project.asked)
            return {} if place == BACKUPS and deleted else super().__getitem__(place)

    project.answers = Ending(project.answers)
    protections.disable(google, [of("gkebackup/backupPlan:BackupPlan", id=PLAN)])
    deleted = f"DELETE gkebackup/v1/{name}"
    assert [asked for asked, _ in project.asked] == [BACKUPS, BACKUPS, deleted, BACKUPS]


def test_plans_that_outlive_the_stack_keep_their_backups(project: Project, google: Google) -> None:
    protections.disable(google, [of("gkebackup/backupPlan:BackupPlan", kept=True, id=PLAN)])
    assert project.asked == []


def test_a_second_down_finds_a_plan_gone_and_removes_what_its_cluster_left(project: Project, google: Google) -> None:
    network, other = (f"https://www.googleapis.com/compute/v1/projects/{NAME}/global/networks/{n}" for n in "ab")
    rules = [("k8s-fw-1", network), ("k8s-fw-2", other), ("office", network)]
    project.answers = {
        f"GET {FIREWALLS}": {"items": [{"name": name, "network": where} for name, where in rules]},
        f"DELETE {FIREWALLS}/k8s-fw-1": {"name": "operation"},
    }
    left = [of("gkebackup/backupPlan:BackupPlan", id=PLAN), of("compute/network:Network", selfLink=network)]
    protections.disable(google, left)
    assert [asked for asked, _ in project.asked if "DELETE" in asked] == [f"DELETE {FIREWALLS}/k8s-fw-1"]
    project.asked.clear()
    protections.disable(google, [*left, of("container/cluster:Cluster")])
    assert [asked for asked, _ in project.asked] == [BACKUPS], "a cluster that is there removes its own"


def test_a_backup_that_may_not_go_is_a_refusal(project: Project, google: Google) -> None:
    name = f"{PLAN}/backups/monday"
    project.answers = {
        BACKUPS: {"backups": [{"name": name}]},
        f"DELETE gkebackup/v1/{name}": (400, refused("Backup is locked until 2027")),
    }
    with pytest.raises(RefusedError, match="Backup is locked until 2027; `make down` again goes on from here"):
        protections.disable(google, [of("gkebackup/backupPlan:BackupPlan", id=PLAN)])


def test_what_outlives_the_stack_is_named_with_what_removes_it() -> None:
    key = f"projects/{NAME}/locations/europe-west1/keyRings/r/cryptoKeys/k"
    plan, lasting, ring = protections.describe_retained(
        "europe-west1",
        [
            of("gkebackup/backupPlan:BackupPlan", kept=True, name="far", location="europe-west4", project=NAME),
            of("kms/cryptoKey:CryptoKey", kept=True, name="k", id=key),
            of("kms/cryptoKey:CryptoKey", name="goes-with-the-stack", id="x"),
            of("kms/keyRing:KeyRing", name="r"),
        ],
    )
    assert f"backup-plans delete far --location=europe-west4 --project={NAME}`" in plan
    assert f"`gcloud kms keys versions destroy <version> --key={key}`" in lasting
    assert ring.startswith("key ring r: Google deletes none")


def test_plans_of_a_cluster_that_is_gone_make_no_more_backups_and_its_disks_are_named(
    project: Project, google: Google
) -> None:
    ended = f"{PLAN[:-1]}x"
    plans = [{"name": PLAN, "labels": OURS}, {"name": f"{PLAN}2", "labels": {}}, {"name": ended, "labels": OURS}]
    project.answers = {
        CLUSTERS: {},
        PLANS: {"backupPlans": [{**plan, "deactivated": plan["name"] == ended} for plan in plans]},
        f"PATCH gkebackup/v1/{PLAN}": {"name": "operation"},
        DISKS: {"items": {"zones/europe-west1-b": {"disks": [{"name": "pvc-1"}]}, "zones/europe-west1-c": {}}},
    }
    (disk,) = leftovers.sweep(google, "prod-gke", [])
    assert disk == f"disk pvc-1: `gcloud compute disks delete pvc-1 --zone=europe-west1-b --project={NAME}`"
    assert [body for asked, body in project.asked if asked.startswith("PATCH")] == [{"deactivated": True}]


def test_a_living_cluster_keeps_its_plans(project: Project, google: Google) -> None:
    assert list(leftovers.sweep(google, "prod-gke", [of("container/cluster:Cluster")])) == []
    project.answers = {CLUSTERS: {"clusters": [{"resourceLabels": OURS}]}}
    assert list(leftovers.sweep(google, "prod-gke", [])) == []
    assert [asked for asked, _ in project.asked] == [CLUSTERS]


def test_the_provider_finds_no_protection_in_the_state() -> None:
    cluster = {"type": GKE, "inputs": {}, "outputs": {"deletionProtection": True, "name": "c"}}
    resources = [of("compute/network:Network"), cluster]
    told: list[Any] = []

    def read(*arguments: str, typed: str | None = None) -> str:
        told.append((arguments[1], typed))
        return json.dumps({"version": 3, "deployment": {"resources": resources}})

    engine = SimpleNamespace(stack="prod-gke", read=read)
    provider_guards.disable(engine, resources)
    assert [what for what, _ in told] == ["export", "import"]
    written = json.loads(told[1][1])["deployment"]["resources"][1]
    assert written["outputs"] == {"deletionProtection": False, "name": "c"}
    provider_guards.disable(engine, json.loads(told[1][1])["deployment"]["resources"])
    assert len(told) == 2, "nothing to write"
