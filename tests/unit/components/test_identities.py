"""Clusters with the user's own identities."""

import json

import pulumi
import pytest

from kube_ha.places import PACKAGE
from kube_ha.reference import identities
from kube_ha.testing import Mocks, azure, run
from tests.support.program.clusters import cluster, update

ROLE = "arn:aws:iam::123456789012:role/team/own-"
GROUP = f"/subscriptions/{azure.SUBSCRIPTION}/resourceGroups/own/providers/Microsoft."
ACCOUNT = "nodes@own.iam.gserviceaccount.com"


@pytest.mark.parametrize(
    ("platform", "more", "args"),
    [("eks", ["storage", "metrics"], {}), ("aws", ["etcd"], {"backups": {"copy_region": "eu-central-1"}})],
)
def test_every_role_is_used_and_none_is_created_or_changed(platform, more, args):
    roles = {name: ROLE + name for name in ("control_plane", "workers", "backups", "flow_logs", *more)}
    result = run(lambda: cluster(platform, scenario="critical", identities=roles, **args))
    assert [one.name for one in result.resources if one.type.startswith("aws:iam/role")] == []
    inputs = str([one.inputs for one in result.resources if one.type.startswith("aws:")])
    assert [name for name in roles if f"own-{name}'" not in inputs] == []
    result.check_policies()


def test_output_has_the_policies_that_kube_ha_would_attach():
    own = run(lambda: pulumi.export("all", cluster("aws", identities={"workers": ROLE}).role_policies)).outputs["all"]
    created = {
        one.name: one.inputs["policy"] for one in run(lambda: cluster("aws")).of_type("aws:iam/rolePolicy:RolePolicy")
    }
    assert own == {"controlPlane": created["shop-master"], "workers": created["shop-worker"]}


def test_aks_uses_the_identities_and_the_workspace():
    own = {name: f"{GROUP}ManagedIdentity/userAssignedIdentities/{name}" for name in ("control_plane", "workers")}
    workspace, mocks = f"{GROUP}OperationalInsights/workspaces/logs", Mocks()
    for name, id_ in own.items():
        mocks.add("azure-native:managedidentity:UserAssignedIdentity", id_, principalId=name)
    result = run(lambda: cluster("aks", scenario="production", identities=own, log_workspace=workspace), mocks=mocks)
    (created,) = result.of_type("azure-native:containerservice:ManagedCluster")
    assert all(id_ in json.dumps(created.inputs) for id_ in (*own.values(), workspace))
    assert not result.of_type("azure-native:operationalinsights:Workspace")
    grants = {one.name: one.inputs for one in result.of_type("azure-native:authorization:RoleAssignment")}
    assert grants["shop-joins-nodes"]["principalId"] == "control_plane"
    assert [name for name, grant in grants.items() if grant["scope"].startswith(GROUP)] == []


def test_gke_nodes_use_the_account():
    result = run(lambda: cluster("gke", identities={"workers": f" {ACCOUNT}\n"}))
    pools = result.of_type("gcp:container/nodePool:NodePool")
    assert {pool.inputs["nodeConfig"]["serviceAccount"] for pool in pools} == {ACCOUNT}
    assert not result.of_type("gcp:serviceaccount/account:Account")


@pytest.mark.parametrize(
    ("platform", "own", "message"),
    [
        ("eks", {"workers": "nodes"}, "expected the ARN of an IAM role"),
        ("gke", {"control_plane": ACCOUNT}, "identities.control_plane: this setting does not apply"),
        ("aws", {"workers": ROLE, "control_plane": ROLE}, "workers could read the CA keys"),
    ],
)
def test_unsuitable_identity_is_refused(platform, own, message):
    with pytest.raises(pulumi.RunError, match=message):
        run(lambda: cluster(platform, identities=own))


def test_identity_of_a_running_cluster_cannot_change():
    with pytest.raises(pulumi.RunError, match=r"identities.workers: .* cannot change"):
        update(lambda: cluster("gke", identities={"workers": ACCOUNT}), update(lambda: cluster("gke")))


def test_own_workspace_cannot_replace_the_workspace_with_a_clusters_logs():
    state = update(lambda: cluster("aks", scenario="production"))
    own = f"{GROUP}OperationalInsights/workspaces/logs"
    with pytest.raises(pulumi.RunError, match=r"log_workspace: .* cannot change"):
        update(lambda: cluster("aks", scenario="production", log_workspace=own), state)


def test_page_is_current():
    assert (PACKAGE.parent / "docs/identities.md").read_text() == identities.page(), "run `make docs`"
