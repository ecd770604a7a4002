"""A cluster of EKS gets the default StorageClass that EKS does not make, and keeps its own."""

import json
from typing import Any

import pytest
import yaml

from kube_ha.cli import add_ons
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from tests.support.cli.engines import Up, resource

KEY = {**resource("aws:kms/key:Key", "dev-eks"), "outputs": {"arn": "arn:aws:kms:eu-west-1:1:key/2"}}
CLUSTER = resource("aws:eks/cluster:Cluster", "dev-eks")
PLANE = {
    **resource("kube-ha:aws:ControlPlane", "dev-eks"),
    "inputs": {"controlPlane": "managed", "cloud": "aws", "zones": ["eu-west-1a"]},
}
THEIRS = {"metadata": {"name": "fast", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}


class Api(Kubectl):
    """A cluster that has these StorageClasses."""

    def __init__(self, *classes: dict[str, Any], refuses: bool = False) -> None:
        # Its base is frozen.
        self.__dict__.update(kubeconfig="", classes=list(classes), refuses=refuses)

    def run(self, *arguments: str, typed: str | None = None) -> str:
        if self.refuses:
            raise RefusedError("kubectl: Unauthorized")
        if typed:
            assert arguments == ("create", "--filename=-")
            self.classes.append(json.loads(typed))
        return json.dumps({"items": self.classes})


def complete(api: Api, *resources: dict[str, Any]) -> int:
    return add_ons.create_default_storage_class(Up(*resources), api)


def test_volumes_are_encrypted_under_the_stacks_key_unless_a_claim_says_otherwise() -> None:
    api = Api()
    assert complete(api, CLUSTER, KEY) == complete(api, CLUSTER, KEY) == 0
    (made,) = api.classes
    assert made["metadata"]["annotations"] == THEIRS["metadata"]["annotations"]
    assert made["parameters"] == {"type": "gp3", "encrypted": "true", "kmsKeyId": KEY["outputs"]["arn"]}


@pytest.mark.parametrize(("there", "resources"), [([THEIRS], [CLUSTER, KEY]), ([], [KEY])], ids=["theirs", "no EKS"])
def test_nothing_is_made_where_there_is_a_default(there: list[Any], resources: list[Any]) -> None:
    api = Api(*there)
    assert complete(api, *resources) == 0
    assert api.classes == there


def test_volumes_of_gke_are_under_the_key_that_its_nodes_disks_are_under() -> None:
    googles = {**THEIRS, "metadata": {**THEIRS["metadata"], "name": "standard-rwo"}}
    node = {"resourceLabels": {"kube-ha-cluster": "small-gke"}}
    pool = {**resource("gcp:container/nodePool:NodePool", "small-gke-nodes"), "outputs": {"nodeConfig": node}}
    api = Api(googles)
    assert complete(api, pool) == 0
    assert api.classes == [googles], "Google's own key is good enough for both"
    node["bootDiskKmsKey"] = "projects/p/locations/l/keyRings/r/cryptoKeys/k"
    assert complete(api, pool, pool) == complete(api, pool, pool) == 0
    _, made = api.classes
    assert made["parameters"]["disk-encryption-kms-key"] == node["bootDiskKmsKey"]
    assert made["parameters"]["labels"] == "kube-ha-cluster=small-gke"


def test_an_api_that_refuses_is_said_with_what_to_do(capsys: pytest.CaptureFixture[str]) -> None:
    assert complete(Api(refuses=True), CLUSTER, KEY) == 1
    assert "run `make up` again: kubectl: Unauthorized" in " ".join(capsys.readouterr().err.split())


def test_it_is_printed_for_whoever_types_pulumi_up(capsys: pytest.CaptureFixture[str]) -> None:
    assert add_ons.print_manifests(Up(PLANE, CLUSTER, KEY)) == 0
    (made,) = yaml.safe_load_all(capsys.readouterr().out)
    assert made["kind"] == "StorageClass"
