"""metrics-server: where it runs, what it may do, and what its program takes."""

import pytest

from kube_ha.node.kubernetes import metrics_server
from kube_ha.offline.images import container_images
from kube_ha.toolchain import cloud_images
from tests.support.rendering.fixtures import STACKS
from tests.support.rendering.metrics_server import MASTER, pod


def test_its_image_is_the_one_that_masters_bring_and_official_where_a_registry_is_reached() -> None:
    assert metrics_server.IMAGE in container_images.ADD_ONS
    assert metrics_server.IMAGE in cloud_images.DIGESTS


def test_kubelets_certificates_are_verified() -> None:
    assert not any("insecure" in flag or "deprecated" in flag for flag in metrics_server.FLAGS)


def test_it_needs_no_worker() -> None:
    assert pod()["nodeSelector"] == {"node-role.kubernetes.io/control-plane": ""}
    assert pod()["tolerations"] == [{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]


@pytest.mark.parametrize(("stack", "replicas"), [("development", 1), ("production", 2), ("critical", 2)])
def test_the_loss_of_one_node_leaves_one_where_there_is_another(stack: str, replicas: int) -> None:
    assert metrics_server.deployment(STACKS[stack])["spec"]["replicas"] == replicas


def test_it_may_change_nothing() -> None:
    rules = [rule for one in metrics_server.objects(MASTER) if one["kind"] == "ClusterRole" for rule in one["rules"]]
    assert {verb for rule in rules for verb in rule["verbs"]} == {"get", "list", "watch"}
    assert {resource for rule in rules for resource in rule["resources"]} == {"nodes", "nodes/metrics", "pods"}


def test_kubectl_drains_its_node_without_being_told_to_delete_data() -> None:
    assert "volumes" not in pod()
