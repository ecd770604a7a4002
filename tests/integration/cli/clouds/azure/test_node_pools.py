"""Draining and upgrading AKS node pools, with a fake `az` and a fake subscription."""

import pytest

from kube_ha.cli.clouds.azure import node_pools, session
from kube_ha.operations.access import kubeconfig
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.stack import final_steps
from kube_ha.operations.steps import attempt
from kube_ha.policy.clusters import AKS
from tests.support.cli.azure.fixtures import SUBSCRIPTION
from tests.support.cli.engines import DeployedEngine, resource
from tests.support.operations import fake_cluster

PATH = "/resourceGroups/shop/providers/Microsoft.ContainerService/managedClusters/shop"
CLUSTER = f"/subscriptions/{SUBSCRIPTION}{PATH}"


def test_pools_are_cordoned_together_and_drained_until_they_are_empty(az, monkeypatch, tmp_path):
    monkeypatch.setattr(kubeconfig, "is_api_reachable", lambda *_: False)
    monkeypatch.setattr("time.sleep", lambda _: None)
    # The second call, which is the first drain, times out.
    calls = az(f"""echo "{{\\"exitCode\\": $(($(wc -l < {tmp_path}/az.log) == 2)), \\"logs\\": \\"\\"}}" """)
    node_pools.drain_all(CLUSTER, "", ["zone1", "zone2"])
    commands = [call.partition("--command kubectl ")[2].split()[:2] for call in calls()]
    selector = f"--selector={node_pools.POOL_LABEL}"
    assert commands == [["cordon", f"'{selector}"], *(["drain", f"{selector}=zone{zone}"] for zone in "112")]


@pytest.mark.parametrize("state", ["Succeeded", "Failed"])
def test_only_outdated_pools_are_upgraded(azure, subscription, monkeypatch, state):
    monkeypatch.setattr(session, "for_stack", lambda _: azure)
    pools = [
        {"id": f"{CLUSTER}/agentPools/{name}", "name": name, "properties": {"currentOrchestratorVersion": version}}
        for name, version in (("system", "1.37.1"), ("zone1", "1.36.4"))
    ]
    subscription.answers = {
        f"{PATH}/agentPools": {"value": pools},
        f"{PATH}/agentPools/zone1": {"properties": {"provisioningState": state}},
    }
    engine = DeployedEngine({**resource(AKS, "shop"), "id": CLUSTER})
    if state == "Failed":
        with pytest.raises(RefusedError, match=r"zone1 is in the state Failed.*To resume"):
            node_pools.upgrade_all(engine, "1.37")
    else:
        node_pools.upgrade_all(engine, "1.37")
    assert subscription.changed == [("PUT", f"{PATH}/agentPools/zone1")]


def test_a_plain_update_needs_a_login_and_resumes_a_running_upgrade(subscription, az):
    def pool(name, version, state):
        properties = {"currentOrchestratorVersion": version, "provisioningState": state}
        return {"id": f"{CLUSTER}/agentPools/{name}", "name": name, "properties": properties}

    subscription.answers = {
        f"{PATH}/agentPools": {"value": [pool("zone1", "1.36.4", "Upgrading"), pool("zone2", "1.36.4", "Succeeded")]},
        **{f"{PATH}/agentPools/{name}": pool(name, "1.37.1", "Succeeded") for name in ("zone1", "zone2")},
    }
    cluster = fake_cluster("dev-aks", resources=[resource(AKS, "dev-aks", id=CLUSTER)])
    assert attempt(final_steps.node_pools("1.37"), cluster) == "open"
    az()
    assert attempt(final_steps.node_pools("1.37"), cluster) == "done"
    assert subscription.changed == [("PUT", f"{PATH}/agentPools/zone2")]
