"""`kube-ha patch` on EKS. botocore checks each request and each prepared response against AWS's service model."""

from datetime import UTC, datetime

import pytest
from botocore.stub import Stubber

from kube_ha.cli.clouds.aws import eks_patch
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.aws.fixtures import replace_client
from tests.support.program.stacks import settings_of

OLD, NEW = "1.35.2-20260801", "1.36.1-20261215"
PARAMETER = "/aws/service/eks/optimized-ami/1.36/amazon-linux-2023/arm64/nvidia/recommended/release_version"
GROUP = {"clusterName": "shop", "nodegroupName": "gpu"}
NAMED = settings_of("dev-eks", kubernetesVersion="1.36")


@pytest.fixture
def eks(aws, monkeypatch):
    monkeypatch.setattr(eks_patch, "POLL_SECONDS", 0)
    stubs = {service: Stubber(aws.client(service)) for service in ("eks", "ssm")}
    stubs["ssm"].add_response("get_parameter", {"Parameter": {"Value": NEW}}, {"Name": PARAMETER})
    for service, stub in stubs.items():
        replace_client(aws, service, stub.client)
        stub.activate()
    yield stubs["eks"]
    stubs["eks"].assert_no_pending_responses()


def add_group(eks, release, *, with_cluster=True):
    if with_cluster:
        eks.add_response("describe_cluster", {"cluster": {"version": "1.36"}})
    eks.add_response("list_nodegroups", {"nodegroups": ["gpu", "theirs"]})
    group = {"nodegroupName": "gpu", "amiType": "AL2023_ARM_64_NVIDIA", "releaseVersion": release}
    eks.add_response("describe_nodegroup", {"nodegroup": {**group, "tags": {"kube-ha:cluster": "shop"}}}, GROUP)
    eks.add_response("describe_nodegroup", {"nodegroup": {**group, "nodegroupName": "theirs"}})


def add_roll(eks, **result):
    started = {"update": {"id": "1", "status": "InProgress"}}
    eks.add_response("update_nodegroup_version", started, {**GROUP, "version": "1.36"})
    eks.add_response("describe_update", {"update": result}, {"name": "shop", "updateId": "1", "nodegroupName": "gpu"})


def test_old_group_gets_the_newest_image_of_the_clusters_version(aws, eks, capsys):
    add_group(eks, OLD)
    add_roll(eks, status="Successful")
    eks_patch.patch(aws, "shop", NAMED, dry_run=False)
    assert f"image {OLD}, newest {NEW}" in capsys.readouterr().err


def test_failed_roll_names_the_cause(aws, eks):
    add_group(eks, OLD)
    add_roll(eks, status="Failed", errors=[{"errorMessage": "Reached max retries while trying to evict pods"}])
    with pytest.raises(RefusedError, match="could not update gpu: Reached max retries"):
        eks_patch.patch(aws, "shop", NAMED, dry_run=False)


@pytest.mark.parametrize(("release", "dry_run"), [(OLD, True), (NEW, False)])
def test_dry_run_or_newest_image_replaces_nothing(aws, eks, release, dry_run, capsys):
    add_group(eks, release)
    eks_patch.patch(aws, "shop", NAMED, dry_run=dry_run)
    assert "replacing" not in capsys.readouterr().err


def test_only_the_stacks_older_add_ons_are_updated(aws, eks, capsys):
    add_group(eks, NEW)
    eks.add_response("list_addons", {"addons": ["adot", "coredns", "kube-proxy", "vpc-cni"]})
    eks.add_response("describe_addon", {"addon": {"addonVersion": "v0.1.0"}})
    default = {"addonVersion": "v1.10.0-eksbuild.2", "compatibilities": [{"defaultVersion": True}]}
    for version in ("v1.11.0-eksbuild.1", "v1.9.0-eksbuild.3"):
        eks.add_response("describe_addon", {"addon": {"addonVersion": version, "tags": {"kube-ha:cluster": "shop"}}})
        eks.add_response("describe_addon_versions", {"addons": [{"addonVersions": [default]}]})
    eks.add_response("update_addon", {"update": {"status": "Successful"}})
    pinned = settings_of("dev-eks", cloudAddOns=[{"name": "vpc-cni", "version": "v1.0.0"}])
    eks_patch.patch(aws, "shop", pinned, dry_run=False)
    assert "updating kube-proxy" in capsys.readouterr().err


@pytest.mark.parametrize(("release", "notes"), [(OLD, ["the image of node group gpu is 150 days old"]), (NEW, [])])
def test_check_notes_an_old_image(aws, eks, release, notes):
    add_group(eks, release, with_cluster=False)
    findings = eks_patch.image_findings(aws, "shop", datetime(2026, 12, 29, tzinfo=UTC))
    assert [finding.text.partition(".")[0] for finding in findings] == notes
