"""After the cloud rejects a change, no `pulumi up` succeeds until the change is made."""

from unittest import mock

import pytest
from moto.eks.exceptions import InvalidRequestException
from moto.eks.models import EKSBackend

from kube_ha.cli.base import interrupted
from tests.emulation.providers.aws import emulator
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.emulation.providers.ledger import FOLDER_VARIABLE, Ledger
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.gke import PROJECT
from tests.support.emulation.previewing import project

pytestmark = pytest.mark.timeout(1200)

REFRESH = "pulumi up --refresh"


def up(engine, *options, error=""):
    outcome = engine.operate("up", "--skip-preview", *options)
    assert outcome.ok == (not error), outcome.output[-4000:]
    assert error in outcome.output, outcome.output[-4000:]
    return {step.kind for step in outcome.operations}


def test_eks_repeats_a_rejected_update_and_reports_a_failed_node_group(tmp_path):
    stack, url = project(tmp_path, "dev-eks"), emulator.start()
    engine, aws = Engine(stack, {ENDPOINT_VARIABLE: url}), Aws(url, stack.settings.region)
    cluster = {"clusterName": stack.stack}
    up(engine)
    (nodes,) = aws("eks", "list_nodegroups", **cluster)["nodegroups"]

    stack.configure({"nodes": {"perZone": 3}})
    with mock.patch.object(EKSBackend, "update_nodegroup_config", side_effect=InvalidRequestException(message="busy")):
        up(engine, error="busy")
    up(engine, error=REFRESH)
    interrupted.refresh_failed_resources(engine)
    stack.configure({"tags": {"team": "platform"}})
    assert up(engine) == {"same", "update"}
    group = aws("eks", "describe_nodegroup", **cluster, nodegroupName=nodes)["nodegroup"]
    assert group["scalingConfig"]["desiredSize"] == 3 * len(group["subnets"])
    assert aws("ec2", "describe_vpcs", Filters=[{"Name": "tag:team", "Values": ["platform"]}])["Vpcs"]

    stack.configure({"workers": [{"name": "general"}]})
    with mock.patch("moto.eks.models.ACTIVE_STATUS", "CREATE_FAILED"):
        up(engine, error="CREATE_FAILED")
    up(engine, error=REFRESH)
    up(engine, "--refresh", error="EKS failed to create the node group dev-eks-workers-general")
    (failed,) = set(aws("eks", "list_nodegroups", **cluster)["nodegroups"]) - {nodes}
    aws("eks", "delete_nodegroup", **cluster, nodegroupName=failed)
    assert "create" in up(engine, "--refresh")


def test_gke_keeps_a_node_pool_whose_replacement_was_rejected(tmp_path):
    stack, ledger = project(tmp_path, "dev-gke"), Ledger(tmp_path / "ledger")
    engine = Engine(stack, {FOLDER_VARIABLE: str(ledger.folder), "GOOGLE_PROJECT": PROJECT})

    def machine_types():
        return {pool.state["nodeConfig"]["machineType"] for pool in ledger.entries("gcp:container/nodePool:NodePool")}

    stack.configure({"workers": [{"name": "general", "types": ["n2-standard-8"]}]})
    up(engine)
    stack.configure({"workers": [{"name": "general", "types": ["n2-standard-16"]}]})
    # The mock cloud rejects a pool while its cluster is missing.
    (cluster,) = ledger.entries("gcp:container/cluster:Cluster")
    ledger.file(cluster.identity, cluster.type).unlink()
    up(engine, error="does not exist")
    ledger.add(cluster.identity, cluster.type, cluster.state)

    up(engine, error=REFRESH)
    assert "n2-standard-8" in machine_types()
    up(engine, "--refresh")
    assert machine_types() & {"n2-standard-8", "n2-standard-16"} == {"n2-standard-16"}
