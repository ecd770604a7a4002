"""Tests that `kube-ha upgrade` upgrades GKE node pools after the control plane."""

from contextlib import nullcontext
from typing import Any, Final

import pytest

from kube_ha.cli.base import configuration
from kube_ha.cli.upgrades import upgrade
from kube_ha.components.gcp.ownership import CLUSTER_LABEL
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import GKE
from kube_ha.operations.stack import final_steps
from kube_ha.operations.steps import attempt
from tests.support.cli.engines import resource
from tests.support.cli.gcp.fixtures import NAME, REGION, Project, error_body
from tests.support.cli.upgrade_stacks import FakeManagedStack
from tests.support.operations import fake_cluster

HOME: Final = f"container/v1/projects/{NAME}/locations"
UPDATE: Final = f"PUT {HOME}/{REGION}/clusters/s-1"
OPERATION: Final = f"GET {HOME}/{REGION}/operations/o"


@pytest.fixture
def stack(project: Project, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return a stack whose control plane `up` upgrades to 1.36. One of its pools already runs 1.36."""
    managed = FakeManagedStack()
    managed.config |= {"cloud": "gcp", "region": REGION}
    pools = {"nodes": "1.35.3-gke.1", "new": "1.36.0-gke.2", "system": "1.35.3-gke.1"}
    cluster = {
        "name": "s-1",
        "location": REGION,
        "resourceLabels": {CLUSTER_LABEL: "s"},
        "nodePools": [{"name": name, "version": version} for name, version in pools.items()],
    }

    def up(engine: FakeManagedStack) -> int:
        assert not project.asked
        return engine.up()

    project.answers = {
        f"GET {HOME}/-/clusters": {"clusters": [cluster]},
        UPDATE: {"name": "o", "status": "RUNNING"},
        OPERATION: {"name": "o", "status": "DONE"},
    }
    monkeypatch.setattr(
        configuration,
        "read_namespace",
        lambda _, namespace: {"project": NAME} if namespace == "gcp" else managed.config,
    )
    monkeypatch.setattr(upgrade, "admin_kubectl", nullcontext)
    monkeypatch.setattr(upgrade, "up", up)
    monkeypatch.setattr("kube_ha.operations.upgrades.upgrade_checks.check_cluster", lambda *_, **__: [])
    monkeypatch.setattr("time.sleep", lambda _: None)
    return managed


def test_outdated_node_pools_are_upgraded_one_at_a_time(stack: Any, project: Project) -> None:
    assert upgrade.upgrade(stack, "1.36") == 0
    assert project.asked[1:] == [
        (UPDATE, {"update": {"desiredNodePoolId": "nodes", "desiredNodeVersion": "-"}}),
        (OPERATION, None),
        (UPDATE, {"update": {"desiredNodePoolId": "system", "desiredNodeVersion": "-"}}),
        (OPERATION, None),
    ]


@pytest.mark.parametrize(
    "answer",
    [{UPDATE: (400, error_body("no room"))}, {OPERATION: {"status": "DONE", "error": {"message": "no room"}}}],
)
def test_failed_node_pool_stops_the_upgrade(answer: dict[str, Any], stack: Any, project: Project) -> None:
    project.answers |= answer
    with pytest.raises(RefusedError, match=r"no room.*To resume, run `kube-ha upgrade --stack s --to 1\.36"):
        upgrade.upgrade(stack, "1.36")
    assert [request for request, _ in project.asked].count(UPDATE) == 1


@pytest.mark.usefixtures("stack")
def test_a_plain_update_upgrades_the_pools_of_its_own_cluster(project: Project) -> None:
    project.answers[UPDATE.replace("PUT", "GET")] = project.answers.pop(f"GET {HOME}/-/clusters")["clusters"][0]
    resources = [resource(GKE, "dev-gke", name="s-1", location=REGION)]
    assert (
        attempt(
            final_steps.node_pools("1.36"), fake_cluster("dev-gke", provider={"project": NAME}, resources=resources)
        )
        == "done"
    )
    assert [body["update"]["desiredNodePoolId"] for _, body in project.asked if body] == ["nodes", "system"]
