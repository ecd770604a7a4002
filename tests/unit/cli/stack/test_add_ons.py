"""Tests of the default StorageClass that kube-ha creates on managed clusters."""

import json
from typing import Any

import pytest
import yaml

from kube_ha.cli.stack import add_ons
from kube_ha.compat.engine_operations import up_steps
from kube_ha.control_plane.storage_class import gke
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import DeployedEngine, resource

CLUSTER = resource("aws:eks/cluster:Cluster", "dev-eks", encryptionConfig={"provider": {"keyArn": "arn:key"}})
DRIVER = resource("aws:eks/addon:Addon", "dev-eks-ebs", addonName="aws-ebs-csi-driver")
PLANE = {
    **resource("kube-ha:aws:ControlPlane", "dev-eks"),
    "inputs": {"controlPlane": "managed", "cloud": "aws", "zones": ["eu-west-1a"]},
}
EXISTING_DEFAULT = {
    "metadata": {"name": "fast", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
}


class FakeKubectl(Kubectl):
    """Fake kubectl for a cluster with the given StorageClasses."""

    def __init__(self, *classes: dict[str, Any], refuses: bool = False) -> None:
        # The base class is a frozen dataclass.
        self.__dict__.update(kubeconfig="", classes=list(classes), refuses=refuses)

    def run(self, *arguments: str, typed: str | None = None) -> str:
        if self.refuses:
            raise RefusedError("kubectl: Unauthorized")
        if arguments[0] == "delete":
            self.classes[:] = [item for item in self.classes if item["metadata"]["name"] != arguments[2]]
        if typed:
            assert arguments == ("create", "--filename=-")
            self.classes.append(json.loads(typed))
        return json.dumps({"items": self.classes})


def create_storage_class(api: FakeKubectl, *resources: dict[str, Any]) -> int:
    return up_steps.create_default_storage_class(DeployedEngine(*resources), api)


def test_default_storage_class_encrypts_with_the_stack_key() -> None:
    api = FakeKubectl()
    assert create_storage_class(api, CLUSTER, DRIVER) == create_storage_class(api, CLUSTER, DRIVER) == 0
    (storage_class,) = api.classes
    assert storage_class["metadata"]["annotations"] == EXISTING_DEFAULT["metadata"]["annotations"]
    assert storage_class["parameters"] == {"type": "gp3", "encrypted": "true", "kmsKeyId": "arn:key"}


@pytest.mark.parametrize(
    ("existing", "resources"), [([EXISTING_DEFAULT], [CLUSTER, DRIVER]), ([], [CLUSTER])], ids=["theirs", "no driver"]
)
def test_nothing_is_created_with_an_existing_default_or_without_a_driver(
    existing: list[Any], resources: list[Any]
) -> None:
    api = FakeKubectl(*existing)
    assert create_storage_class(api, *resources) == 0
    assert api.classes == existing


def test_gke_storage_class_uses_googles_key_so_that_backups_work(capsys) -> None:
    gke_default = {**EXISTING_DEFAULT, "metadata": {**EXISTING_DEFAULT["metadata"], "name": "standard-rwo"}}
    node = {"resourceLabels": {"kube-ha-cluster": "small-gke"}}
    pool = {**resource("gcp:container/nodePool:NodePool", "small-gke-nodes"), "outputs": {"nodeConfig": node}}
    api = FakeKubectl(gke_default)
    assert create_storage_class(api, pool) == 0
    assert api.classes == [gke_default], "without a custom boot disk key, GKE's default class is kept"
    node["bootDiskKmsKey"] = "projects/p/locations/l/keyRings/r/cryptoKeys/k"
    development = {**PLANE, "inputs": {**PLANE["inputs"], "scenario": "development"}}
    assert add_ons.storage_classes([development, pool]) == [], "a development stack may have the user's key"
    assert create_storage_class(api, pool, pool) == create_storage_class(api, pool, pool) == 0
    _, storage_class = api.classes
    assert storage_class["parameters"] == {"type": "pd-balanced", "labels": "kube-ha-cluster=small-gke"}

    key = resource("gcp:kms/cryptoKey:CryptoKey", "small-gke")
    old = FakeKubectl(gke(node["resourceLabels"], key["id"]))
    assert create_storage_class(old, pool, key) == 0
    assert old.classes == [storage_class]
    assert "backups of its volumes fail" in " ".join(capsys.readouterr().err.split())


def test_api_error_is_reported_with_the_fix(capsys: pytest.CaptureFixture[str]) -> None:
    assert create_storage_class(FakeKubectl(refuses=True), CLUSTER, DRIVER) == 1
    assert "kubectl: Unauthorized. Run `kube-ha up --stack prod-aws` again" in " ".join(capsys.readouterr().err.split())


def test_storage_class_is_printed_for_plain_pulumi_up(capsys: pytest.CaptureFixture[str]) -> None:
    assert add_ons.print_manifests(DeployedEngine(PLANE, CLUSTER, DRIVER)) == 0
    (storage_class,) = yaml.safe_load_all(capsys.readouterr().out)
    assert storage_class["kind"] == "StorageClass"
