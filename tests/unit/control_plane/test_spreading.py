"""Tests that essential add-ons are spread across zones and have disruption budgets."""

from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from kube_ha.cli.stack import add_ons
from kube_ha.control_plane.spreading import ADD_ONS, manifests
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import OFFERS, Cloud, Management
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource, Stack
from kube_ha.settings.plans.scenarios import Scenario
from tests.unit.policy.test_broken_programs import findings

MANAGED = [cloud for cloud, offered in OFFERS.items() if Management.MANAGED in offered]


def resource(manifest: dict[str, Any]) -> Resource:
    kind = f"kubernetes:{manifest['apiVersion']}:{manifest['kind']}"
    name = manifest["metadata"]["name"]
    return Resource(type=kind, name=name, urn=f"urn::{kind}::{name}", properties=Properties(manifest))


@pytest.mark.parametrize("cloud", MANAGED)
def test_add_on_replicas_prefer_different_zones(cloud: Cloud) -> None:
    deployments = [manifest for manifest in manifests(cloud, 3) if manifest["kind"] == "Deployment"]
    assert [manifest["metadata"]["name"] for manifest in deployments] == [add_on.name for add_on in ADD_ONS[cloud]]
    for manifest in deployments:
        pod = manifest["spec"]["template"]["spec"]
        (zone, host) = pod["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
        assert zone["podAffinityTerm"]["topologyKey"] == "topology.kubernetes.io/zone"
        assert zone["weight"] > host["weight"]
        assert pod["topologySpreadConstraints"][0]["whenUnsatisfiable"] == "ScheduleAnyway"


@pytest.mark.parametrize("cloud", MANAGED)
def test_no_add_on_gets_a_second_budget(cloud: Cloud) -> None:
    # The eviction API rejects a pod that has two budgets, so its node could not be drained.
    budgets = {
        manifest["metadata"]["name"] for manifest in manifests(cloud, 3) if manifest["kind"] == "PodDisruptionBudget"
    }
    assert budgets == {add_on.name for add_on in ADD_ONS[cloud] if add_on.budget}


@pytest.mark.parametrize("cloud", MANAGED)
def test_manifests_do_not_set_containers_or_replicas(cloud: Cloud) -> None:
    # The cloud's controller owns those fields and would revert them.
    for manifest in manifests(cloud, 3):
        if manifest["kind"] == "Deployment":
            assert set(manifest["spec"]) == {"template"}
            assert set(manifest["spec"]["template"]["spec"]) == {"affinity", "topologySpreadConstraints"}


def test_manifests_pass_the_policies() -> None:
    stack = Stack([resource(manifest) for cloud in MANAGED for manifest in manifests(cloud, 3)])
    assert len(stack.resources) > 3
    assert findings(stack, Scenario.CRITICAL) == {}


@pytest.mark.parametrize("cloud", MANAGED)
def test_single_zone_cluster_gets_no_manifests(cloud: Cloud) -> None:
    assert manifests(cloud, 1) == []


def plane(**inputs: Any) -> Any:
    declared = [{"type": "kube-ha:gcp:ControlPlane", "inputs": inputs}] if inputs else []
    return SimpleNamespace(stack="prod-gke", resources=lambda: declared)


def test_command_prints_the_manifests_for_the_deployed_cluster(capsys: pytest.CaptureFixture[str]) -> None:
    zones = ["europe-west1-b", "europe-west1-c", "europe-west1-d"]
    assert add_ons.print_manifests(plane(controlPlane="managed", cloud="gcp", zones=zones)) == 0
    assert list(yaml.safe_load_all(capsys.readouterr().out)) == manifests(Cloud.GCP, 3)


def test_command_rejects_an_undeployed_or_self_managed_stack() -> None:
    with pytest.raises(RefusedError, match="stack prod-gke is not deployed"):
        add_ons.print_manifests(plane())
    with pytest.raises(RefusedError, match="is self-managed"):
        add_ons.print_manifests(plane(controlPlane="self-managed", cloud="gcp", zones=[]))
