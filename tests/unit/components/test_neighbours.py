"""Components beside other clusters, and beside the user's own resources, tags and options."""

import json
import sys

import pulumi
import pytest

from kube_ha.cli.base import component_state
from kube_ha.components.control_plane import ControlPlane
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import saved_settings
from kube_ha.testing import run
from tests.support.program.clusters import PLATFORMS, cluster, update

FULL = {"scenario": "critical", "workers": [{"name": "general", "count": 3}]}


@pytest.mark.parametrize("platform", PLATFORMS)
def test_second_cluster_changes_no_name_of_the_first(platform):
    args = {} if platform == "hosts" else FULL
    first = update(lambda: cluster(platform, "blue", **args))
    both = update(lambda: [cluster(platform, name, **args) for name in ("green", "blue")], first)
    assert first.keys() < both.keys()
    assert len(both) == 2 * len(first)


def test_equal_names_on_all_clouds_can_be_updated_and_selected():
    def program():
        pulumi.Stash("shop", input="the user's")
        return [cluster(platform) for platform in PLATFORMS if platform != "eks"]

    state = update(program)
    assert update(program, state).keys() == state.keys()
    resources = [{"urn": urn, **resource} for urn, resource in state.items()]
    with pytest.raises(RefusedError, match="aws/shop, azure/shop"):
        component_state.choose_cluster(resources, "prod", "shop")
    chosen = component_state.choose_cluster(resources, "prod", "gcp/shop")
    assert component_state.settings_of(resources, chosen)["region"] == "europe-west1"


def test_commands_ignore_a_stash_of_the_user():
    state = update(lambda: [pulumi.Stash("shop", input={"settings": "{}"}), cluster("gke")])
    resources = [{"urn": urn, **resource} for urn, resource in state.items()]
    assert component_state.settings_of(resources, "shop")["cloud"] == "gcp"
    assert saved_settings(resources)["cloud"] == "gcp"


def test_mocked_cluster_does_not_depend_on_the_download_cache(monkeypatch):
    monkeypatch.delattr("kube_ha.toolchain.machines.cloud_artifacts.read_manifest")
    assert run(lambda: cluster("aws")).of_type("aws:ebs/volume:Volume")


def test_equal_names_on_one_cloud_are_refused():
    with pytest.raises(pulumi.RunError, match="already has a cluster named shop on aws"):
        run(lambda: [cluster("eks"), cluster("aws")])


def test_generic_component_still_cannot_change_its_cloud():
    state = update(lambda: ControlPlane("shop", {"cloud": "local", "scenario": "development"}))
    with pytest.raises(pulumi.RunError, match="got aws, but the running stack has local"):
        update(lambda: ControlPlane("shop", {"cloud": "aws", "scenario": "development", "region": "eu-west-1"}), state)


@pytest.mark.parametrize(("platform", "lost"), [("aws", ""), ("aws", "tags"), ("local", "")])
def test_volume_with_a_short_name_stays_with_its_cluster(platform, lost):
    state = {
        urn.replace("Volume::blue-", "Volume::"): one for urn, one in update(lambda: cluster(platform, "blue")).items()
    }
    for _ in range(2):
        next(one for urn, one in state.items() if urn.endswith("Volume::master-1"))["outputs"].pop(lost, None)
        state = update(lambda: [cluster(platform, name) for name in ("green", "blue")], state)
        assert {urn.rpartition("::")[2] for urn in state if ":Volume::" in urn} == {"master-1", "green-master-1"}


@pytest.mark.parametrize("is_explicit", [False, True])
@pytest.mark.parametrize("platform", ["aws", "eks"])
def test_default_tags_reach_instances_and_disks(platform, is_explicit):
    tags = json.dumps({"tags": {"CostCenter": 42, "team": "all"}})

    def program():
        provider = pulumi.ProviderResource("aws", "own", {"region": "eu-west-1", "defaultTags": tags})
        cluster(platform, tags={"team": "web"}, opts=pulumi.ResourceOptions(providers=[provider] * is_explicit))

    result = run(program, config={} if is_explicit else {"aws:defaultTags": tags})
    (template,) = result.of_type("aws:ec2/launchTemplate:LaunchTemplate")
    for found in (template.outputs["tagsAll"], *(one["tags"] for one in template.inputs["tagSpecifications"])):
        assert found.items() >= {"CostCenter": "42", "team": "web"}.items()


def test_default_labels_and_the_region_come_from_the_surroundings(monkeypatch):
    monkeypatch.setenv("GOOGLE_REGION", "europe-west4")
    result = run(lambda: cluster("gke", region=None), config={"gcp:defaultLabels": {"cost": "42"}})
    (created,) = result.of_type("gcp:container/cluster:Cluster")
    assert (created.inputs["resourceLabels"]["cost"], created.inputs["location"][:-2]) == ("42", "europe-west4")


@pytest.mark.parametrize("option", [{"import_": "old"}, {"ignore_changes": ["tags"]}], ids=str)
def test_option_without_effect_is_refused_but_never_blocks_a_running_cluster(option, caplog):
    def program():
        cluster("gke", opts=pulumi.ResourceOptions(**option))

    with pytest.raises(pulumi.RunError, match=f"option {min(option)} has no effect"):
        run(program)
    update(program, update(lambda: cluster("gke")))
    assert "has no effect" in caplog.text


@pytest.mark.parametrize(
    ("platform", "needed"), [("aks", "RoleAssignment::shop-deployer"), ("gke", "nodePool:NodePool")]
)
def test_kubeconfig_waits_until_the_cluster_can_be_used(platform, needed):
    result = run(lambda: pulumi.ProviderResource("kubernetes", "own", {"kubeconfig": cluster(platform).kubeconfig}))
    (request,) = (one for one in result._monitor.requests.values() if one.name == "own")
    assert needed in str(request.dependencies)


@pytest.mark.parametrize(("identified", "changed"), [(False, False), (False, True), (True, True)])
def test_own_provider_without_an_identifier_is_warned_before_a_new_endpoint(identified, changed, caplog):
    def program(**args):
        created = cluster("gke", **args)
        identifier = created.cluster_identifier if identified else None
        pulumi.ProviderResource(
            "kubernetes", "own", {"kubeconfig": created.kubeconfig, "clusterIdentifier": identifier}
        )

    update(lambda: program(load_balancer={"public": True, "cidrs": ["8.8.8.8/32"]} if changed else {}), update(program))
    assert ("would then replace all resources of the Kubernetes provider own" in caplog.text) is (
        changed and not identified
    )


def test_provider_names_the_missing_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "pulumi_kubernetes", None)
    with pytest.raises(pulumi.RunError, match=r"pip install 'kube-ha\[kubernetes\]'"):
        run(lambda: cluster("gke").kubernetes_provider)


def test_external_id_gets_a_warning_on_eks(caplog):
    role = {"roleArn": "arn:aws:iam::123456789012:role/deploy", "externalId": "x"}
    run(lambda: cluster("eks"), config={"aws:assumeRoles": [role]})
    assert "Define the role in an AWS profile" in caplog.text


@pytest.mark.parametrize("platform", PLATFORMS)
def test_destroy_can_delete_no_part_of_a_protected_cluster(platform):
    """`pulumi destroy --exclude-protected` deletes everything that no protected resource depends on."""
    args = {} if platform == "hosts" else FULL
    requests = run(lambda: cluster(platform, **args))._monitor.requests
    kept = {urn for urn, request in requests.items() if request.protect}
    for urn, request in reversed(requests.items()):
        if urn in kept:
            kept |= {request.parent, request.provider.rpartition("::")[0], *request.dependencies}
    assert [urn.rpartition("$")[2] for urn in requests if urn not in kept] == []
