"""Updates of running EKS, AKS and GKE clusters, after the cloud or kube-ha has moved on."""

import json
from unittest.mock import Mock

import pulumi
import pytest

from kube_ha.components.deployed import Deployed
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.plans import managed
from tests.support.changes.examples import NETWORKS, PRINCIPALS
from tests.support.changes.updates import update

VERSIONS = {
    "dev-eks": ("Cluster", "version", "getCluster", "version"),
    "dev-aks": ("ManagedCluster", "kubernetesVersion", "getManagedCluster", "currentKubernetesVersion"),
    "dev-gke": ("Cluster", "minMasterVersion", "getCluster", "masterVersion"),
}
"""Type and version input of each cluster, and the lookup and result that give its running version."""


def version(number):
    return {"kubernetesVersion": number}


@pytest.mark.parametrize("stack", VERSIONS)
def test_version_is_compared_with_the_cloud_and_not_with_the_last_update(stack):
    kind, requested, lookup, result = VERSIONS[stack]
    first, moved_on = update(stack, version("1.35")), {lookup: {result: "1.37"}}
    overtaken = update(stack, version("1.35"), first, moved_on)
    assert overtaken.of(kind)[stack][requested] == "1.37"
    assert "is 1.35, but the cloud has upgraded the cluster to 1.37" in overtaken.warnings[0]
    assert update(stack, version("1.38"), first, moved_on).of(kind)[stack][requested] == "1.38"
    with pytest.raises(pulumi.RunError, match=r"upgrade to 1\.38 first"):
        update(stack, version("1.39"), first, moved_on)


@pytest.mark.parametrize("stack", VERSIONS)
def test_oldest_version_of_a_newer_release_applies_only_to_new_clusters(stack, monkeypatch):
    first = update(stack, version("1.35"))
    monkeypatch.setattr(managed, "OLDEST_MINORS", dict.fromkeys(managed.OLDEST_MINORS, 36))
    assert update(stack, version("1.35"), first).inputs == first.inputs
    with pytest.raises(pulumi.RunError, match=r"no longer creates clusters .* Use 1\.36 or newer"):
        update(stack, version("1.35"))
    with pytest.raises(pulumi.RunError, match=r"kube-ha does not know this Kubernetes version\. Use 1\.37 or older"):
        update(stack, version("1.38"))


def test_full_subnet_stops_only_a_new_eks_cluster():
    network = {"network": {"existing": NETWORKS["aws"]}, "zones": ["eu-west-1a", "eu-west-1b"]}

    def full(asked):
        return {
            **asked,
            "vpcId": "vpc-1",
            "availabilityZone": f"eu-west-1{asked['id'][-1]}",
            "availableIpAddressCount": 3,
        }

    first = update("dev-eks", network)
    second = update("dev-eks", network, first, {"getSubnet": full})
    assert second.inputs == first.inputs
    assert "subnet-a has 3 free addresses" in second.warnings[0]
    with pytest.raises(pulumi.RunError, match="3 free addresses"):
        update("dev-eks", network, answers={"getSubnet": full})


def test_aks_keeps_its_outbound_type_when_the_network_changes():
    network = {"network": {"existing": NETWORKS["azure"]}}
    first = update("dev-aks", network)
    first.outputs("ManagedCluster", "dev-aks")["networkProfile"]["outboundType"] = "userAssignedNATGateway"
    second = update("dev-aks", network, first)
    assert second.of("ManagedCluster")["dev-aks"]["networkProfile"]["outboundType"] == "userAssignedNATGateway"
    assert "now suits the outbound type loadBalancer" in second.warnings[0]


def test_eks_control_plane_keeps_its_zones_and_the_nodes_get_the_new_zone():
    first = update("dev-eks")
    second = update("dev-eks", {"zones": [f"eu-west-1{zone}" for zone in "abc"]}, first)
    assert second.of("Cluster") == first.of("Cluster")
    assert len(second.of("NodeGroup")["dev-eks-nodes"]["subnetIds"]) == 3


def test_eks_creates_no_second_access_entry_for_its_creator():
    creator, other = "arn:aws:iam::123456789012:role/ci/deploy", "arn:aws:iam::123456789012:role/deploy-2"
    first = update("dev-eks", {"administrators": [creator, other]})
    assert [entry["principalArn"] for entry in first.of("AccessEntry").values()] == [other]
    later = update("dev-eks", {"administrators": [creator, other]}, first, {"getAccessEntry": {"type": "STANDARD"}})
    assert later.inputs == first.inputs


def test_eks_access_entry_survives_a_change_of_role():
    ann, _ = PRINCIPALS["aws"]
    (old_name,) = update("dev-eks", {"administrators": [ann]}).of("AccessEntry")
    viewer = update("dev-eks", {"access": [{"principal": ann, "role": "view"}]})
    (name,) = viewer.of("AccessEntry")
    assert old_name in [alias.spec.name for alias in viewer.registration("AccessEntry", name).request.aliases]
    assert viewer.registration("AccessPolicyAssociation", name).request.deleteBeforeReplace


def test_numbered_gke_binding_stays_with_its_member():
    ann, bob = PRINCIPALS["gcp"]
    first = update("dev-gke", {"administrators": [ann, bob]})
    for urn in list(first.state):
        first.state[urn.replace(ann, "1").replace(bob, "2")] = first.state.pop(urn)
    binding = update("dev-gke", {"administrators": [bob]}, first).registration(
        "IAMMember", f"dev-gke-administrator-{bob}"
    )
    assert [alias.spec.name for alias in binding.request.aliases] == ["dev-gke-administrator-2"]


def test_eks_add_ons_of_an_old_release_get_a_warning_and_keep_their_log_group():
    first = update("small-eks")
    assert first.of("LogGroup")["small-eks-container-insights"]["retentionInDays"] == 30
    assert update("small-eks", after=first).warnings == []
    for urn, resource in list(first.state.items()):
        resource["outputs"].pop("configurationValues", None)
        if urn.endswith("::small-eks-container-insights"):
            del first.state[urn]
    second = update("small-eks", after=first)
    assert "small-eks-container-insights" not in second.of("LogGroup")
    assert ["NetworkPolicies" in text for text in second.warnings] == [True, False]


def test_running_eks_gpu_group_keeps_its_image_because_its_name_cannot_be_reused():
    group, name = {"workers": [{"name": "gpu", "types": ["g5.xlarge"]}]}, "dev-eks-workers-gpu"
    nvidia = {"memorySize": 16384, "supportedArchitectures": ["x86_64"], "gpuses": [{"manufacturer": "NVIDIA"}]}
    assert (
        update("dev-eks", group, answers={"getInstanceType": nvidia}).of("NodeGroup")[name]["amiType"]
        == "AL2023_x86_64_NVIDIA"
    )
    second = update("dev-eks", group, update("dev-eks", group), {"getInstanceType": nvidia})
    assert second.of("NodeGroup")[name]["amiType"] == "AL2023_x86_64_STANDARD"
    assert "rename the group" in second.warnings[0]


def test_old_aks_backup_policy_is_kept_with_a_warning():
    first = update("prod-aks")
    assert update("prod-aks", after=first).warnings == []
    first.outputs("BackupPolicy", "prod-aks")["properties"]["policyRules"].pop()
    second = update("prod-aks", after=first)
    assert "Azure allows 500" in second.warnings[0]
    assert second.registration("BackupPolicy", "prod-aks").ignore_changes == ("properties",)


def test_removed_aks_pools_are_drained_and_a_failure_is_a_warning(monkeypatch):
    drained = []

    def drain(_cluster, _kubeconfig, pools):
        drained.append(pools)
        raise RefusedError("no access")

    monkeypatch.setattr("kube_ha.components.azure.managed.drain.downloads", Mock(is_real_update=lambda: True))
    monkeypatch.setattr("kube_ha.operations.clouds.azure.drain.drain_all", drain)
    larger = {"nodes": {"type": "Standard_D8ds_v5"}}
    second = update("small-aks", larger, update("small-aks"))
    assert update("small-aks", larger, second).inputs == second.inputs
    assert drained == [["zone1", "zone2", "zone3"]]
    assert "could not drain the node pools zone1, zone2, zone3" in second.warnings[0]
    assert "Standard_D8ds_v5" not in json.dumps(second.of("ManagedCluster"))


def test_resources_of_a_cluster_with_a_longer_name_are_not_mistaken():
    plane = "kube-ha:aws:ControlPlane"
    state = {f"urn:pulumi:s::p::{plane}::{name}": {"type": plane, "outputs": {}} for name in ("shop", "shop-eu")}
    for name in ("shop-nodes", "shop-eu-nodes"):
        state[f"urn:pulumi:s::p::{plane}$pool::{name}"] = {"type": "pool", "outputs": {}}
    state["urn:pulumi:s::p::pool::shop-own"] = {"type": "pool", "outputs": {}}
    assert list(Deployed.from_state(state, "shop").of_type("pool")) == ["shop-nodes"]
    assert list(Deployed.from_state(state, "shop-eu").of_type("pool")) == ["shop-eu-nodes"]
