"""Volumes of pods on AWS, in a real API: what is installed, when it keeps away, and what stays for volumes."""

import re
from collections.abc import Iterator
from typing import Any

import pytest

from kube_ha.node.agent.kubernetes.addons import apply_objects
from kube_ha.node.boot.machine import Role
from kube_ha.node.kubernetes import ebs, storage_class
from tests.support.api_server import ApiServer
from tests.support.rendering.fixtures import MASTERS, document, with_kubernetes

ON = document(Role.MASTER, MASTERS[0]).model_copy(update={"cloud": "aws", "cluster": "prod-aws", "zone": "eu-west-1a"})
OFF = with_kubernetes(ON, storage=False)
SYSTEM = "--namespace=kube-system"


@pytest.fixture
def cluster(api: ApiServer) -> Iterator[ApiServer]:
    """Without any storage, before and after."""
    yield api
    api.kubectl("delete", "storageclasses,csidrivers", "--all")
    apply_objects(api.kubectl, OFF)


def there(cluster: ApiServer) -> tuple[set[str], set[str]]:
    """StorageClasses, and the workloads of the driver."""
    classes = cluster.kubectl.items("storageclasses")
    found = (cluster.kubectl.get("deployments,daemonsets", SYSTEM) or {"items": []})["items"]
    workloads = {one["metadata"]["name"] for one in found}
    return {one["metadata"]["name"] for one in classes}, workloads & {ebs.CONTROLLER, ebs.NODE}


WHOLE = ({"encrypted"}, {ebs.CONTROLLER, ebs.NODE})


def test_claims_get_encrypted_volumes_under_the_stacks_key(cluster: ApiServer) -> None:
    apply_objects(cluster.kubectl, ON)
    apply_objects(cluster.kubectl, ON)
    assert there(cluster) == WHOLE
    (made,) = cluster.kubectl.items("storageclasses")
    assert storage_class.default_class_names([made]) == {"encrypted"}
    assert made["parameters"] == {"type": "gp3", "encrypted": "true", "kmsKeyId": "alias/kube-ha/prod-aws"}
    apply_objects(cluster.kubectl, OFF)
    assert there(cluster) == (set(), set())
    assert cluster.kubectl.get("csidriver", ebs.DRIVER) is None


@pytest.mark.parametrize("kind", ["driver", "default"])
def test_what_the_user_installed_stays_as_it_is(cluster: ApiServer, kind: str) -> None:
    driver = {**ebs.csi_driver(), "metadata": {"name": ebs.DRIVER}}
    default = storage_class.default("mine", "nfs.csi.k8s.io", {})
    default["metadata"].pop("labels")
    cluster.kubectl.apply([driver if kind == "driver" else default])
    for machine in (ON, OFF):
        apply_objects(cluster.kubectl, machine)
        assert there(cluster) == (({"mine"} if kind == "default" else set()), set())
    assert (cluster.kubectl.get("csidriver", ebs.DRIVER) is not None) is (kind == "driver")


def test_the_driver_stays_for_as_long_as_there_are_volumes(cluster: ApiServer) -> None:
    apply_objects(cluster.kubectl, ON)
    volume = {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": "data"},
        "spec": {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "csi": {"driver": ebs.DRIVER, "volumeHandle": "vol-1"},
        },
    }
    cluster.kubectl.apply([volume])
    apply_objects(cluster.kubectl, OFF)
    assert there(cluster) == (set(), {ebs.CONTROLLER, ebs.NODE})
    assert cluster.kubectl.get("persistentvolume", "data") is not None
    apply_objects(cluster.kubectl, ON)
    assert there(cluster) == WHOLE
    # What would let it go is a controller, and none runs here.
    cluster.kubectl("patch", "persistentvolume", "data", '--patch={"metadata": {"finalizers": null}}')
    cluster.kubectl("delete", "persistentvolume", "data")
    apply_objects(cluster.kubectl, OFF)
    assert there(cluster) == (set(), set())


def pod(workload: dict[str, Any]) -> dict[str, Any]:
    spec: dict[str, Any] = workload["spec"]["template"]["spec"]
    return spec


def test_only_the_controller_can_use_the_machines_role() -> None:
    """Whose pods are in the machine's own network: for all others the metadata service is one hop too far."""
    controller, node = pod(ebs.controller_deployment(ON)), pod(ebs.node_daemon_set())
    assert controller["hostNetwork"] is True
    assert controller["nodeSelector"] == {"node-role.kubernetes.io/control-plane": ""}
    assert "hostNetwork" not in node
    assert "--metadata-sources=kubernetes" in node["containers"][0]["args"]


def test_every_image_is_pinned() -> None:
    specs = (pod(ebs.controller_deployment(ON)), pod(ebs.node_daemon_set()))
    images = {container["image"] for spec in specs for container in spec["containers"]}
    assert images == {ebs.DRIVER_IMAGE, *ebs.SIDECARS.values()}
    assert all(re.fullmatch(r"public\.ecr\.aws/[a-z/-]+:v[\d.]+(-eksbuild\.\d+)?", image) for image in images)


def test_workers_change_nothing_and_the_controller_no_lease_but_its_own() -> None:
    rules = {one["kind"] + one["metadata"]["name"]: one["rules"] for one in ebs.objects(ON) if "rules" in one}
    assert {verb for rule in rules[f"ClusterRole{ebs.NODE}"] for verb in rule["verbs"]} == {"get", "list", "watch"}
    changing = [rule for rule in rules[f"Role{ebs.CONTROLLER}"] if "update" in rule["verbs"]]
    assert [rule["resourceNames"] for rule in changing] == [list(ebs.LEASES)]


def test_all_masters_ask_for_the_same_objects() -> None:
    other = ON.model_copy(update={"name": "master-2", "zone": "eu-west-1b"})
    assert ebs.objects(other) == ebs.objects(ON)
