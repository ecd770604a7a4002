"""What enforces NetworkPolicies: where, with which rights, and what its program takes."""

import pytest

from kube_ha.node.agent.kubernetes.addons import manifests
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import network_policies
from kube_ha.offline.images import container_images
from kube_ha.toolchain import cloud_images
from tests.support.rendering.fixtures import STACKS

MASTER = STACKS["production"]


def names(machine: Machine) -> set[str]:
    return {made["metadata"]["name"] for made in manifests(machine) if made["kind"] == "DaemonSet"}


@pytest.mark.parametrize("machine", STACKS.values(), ids=STACKS)
def test_policies_are_enforced_unless_a_stack_says_otherwise(machine: Machine) -> None:
    assert names(machine) == {network_policies.NAME}


@pytest.mark.parametrize("own", ["pod_network", "network_policies"])
def test_nothing_is_installed_beside_a_plugin_of_the_users_or_where_it_is_switched_off(own: str) -> None:
    kubernetes = MASTER.kubernetes.model_copy(update={own: False})
    assert names(MASTER.model_copy(update={"kubernetes": kubernetes})) == set()


def test_its_image_is_the_one_that_masters_bring_and_official_where_a_registry_is_reached() -> None:
    assert network_policies.IMAGE in container_images.ADD_ONS
    assert network_policies.IMAGE in cloud_images.DIGESTS


def test_it_may_read_what_it_judges_by_and_change_nothing() -> None:
    (rights,) = (made for made in network_policies.objects() if made["kind"] == "ClusterRole")
    assert {verb for rule in rights["rules"] for verb in rule["verbs"]} == {"list", "watch"}
    asked = {resource for rule in rights["rules"] for resource in rule["resources"]}
    assert asked == {"pods", "namespaces", "networkpolicies"}


def test_a_restart_of_it_cuts_nobody_off() -> None:
    (container,) = network_policies.daemon_set()["spec"]["template"]["spec"]["containers"]
    assert "--fail-open=true" in container["args"]
