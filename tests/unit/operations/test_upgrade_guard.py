"""`pulumi up` checks the cluster and takes a snapshot before a version change, but never blocks a repair."""

from unittest.mock import Mock

import pytest

from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.heartbeat import Heartbeat
from kube_ha.operations import steps
from kube_ha.operations.base.finding import problem
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades import guard, preflight, upgrade_checks
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.cli.engines import resource
from tests.support.cli.upgrade_stacks import MASTERS, NEWEST, OLDER, WORKER, FakeManagedStack, node
from tests.support.operations import fake_cluster


def cluster(version, *, saved=None, worked=None, reported=None, worker=None, etcd="3.7.1", reachable=True, waits=True):
    """Return a cluster that declares `version`. The other versions default to that version."""
    store = MemoryCloud()
    beat = Heartbeat(time=0, instance="i", ready=True, phase="", message="", kubernetes_version=reported or version)
    store.put(Keys("uid").heartbeat(MASTERS[-1]), beat.encode())
    nodes = [*(node(name, version) for name in MASTERS), node(WORKER, worker or version)]
    return fake_cluster(
        "prod-aws",
        waits=waits,
        api=Mock(get=lambda _: {"items": nodes}) if reachable else None,
        objects=store,
        declaration={
            "kubernetesVersion": version,
            "programs": {"etcd": etcd},
            "masters": [{"name": name} for name in MASTERS],
        },
        saved={"kubernetesVersion": saved or version, "programs": {"etcd": "3.7.1"}},
        resources=[resource(steps.TYPE, "prod-aws", versions={"kubernetes": worked or version, "etcd": etcd})],
    )


@pytest.fixture(autouse=True)
def snapshot(monkeypatch):
    monkeypatch.setattr(preflight, "check_self_managed", lambda *_: [])
    monkeypatch.setattr(preflight, "take_verified_snapshot", mock := Mock(return_value="snapshot"))
    return mock


@pytest.fixture
def unhealthy(snapshot, monkeypatch):
    monkeypatch.setattr(preflight, "check_self_managed", lambda *_: [problem("master-1 is not ready")])
    snapshot.side_effect = RefusedError("no machine responded")


def prepare(running, target, *, preview=False):
    lines = []
    guard.prepare(running, target, lines.append, preview=preview)
    return lines


def test_a_preview_checks_and_an_update_also_takes_a_snapshot():
    passed = f"stack prod-aws: all checks for Kubernetes {NEWEST} passed"
    assert prepare(cluster(OLDER), NEWEST, preview=True) == [passed]
    assert prepare(cluster(OLDER), NEWEST) == [passed, "snapshot"]


def test_a_private_api_skips_only_the_checks(capsys):
    assert prepare(cluster(OLDER, reachable=False), NEWEST) == ["snapshot"]
    assert f"skipped the upgrade checks for Kubernetes {NEWEST}: no API access" in capsys.readouterr().err


@pytest.mark.usefixtures("unhealthy")
@pytest.mark.parametrize(("running", "target"), [(OLDER, NEWEST), (NEWEST, OLDER)])
@pytest.mark.parametrize(("reachable", "error"), [(True, "was not changed"), (False, "no machine responded")])
def test_an_unhealthy_cluster_cannot_start_a_change(running, target, reachable, error):
    with pytest.raises(RefusedError, match=f"(?s){error}.*KUBE_HA_UPGRADE_CHECKS=no"):
        prepare(cluster(running, reachable=reachable), target)


@pytest.mark.usefixtures("unhealthy")
@pytest.mark.parametrize("target", [OLDER, NEWEST])
@pytest.mark.parametrize(
    "sign",
    [
        {"saved": OLDER, "reachable": False},
        {"reported": OLDER, "reachable": False},
        {"worker": OLDER},
        {"etcd": "3.7.2"},
    ],
)
def test_an_unfinished_upgrade_is_resumed_or_reverted_without_checks(sign, target, snapshot):
    assert prepare(cluster(NEWEST, **sign), target) == []
    snapshot.assert_not_called()


@pytest.mark.usefixtures("unhealthy")
@pytest.mark.parametrize("reachable", [True, False])
@pytest.mark.parametrize("sign", [{"worked": OLDER}, {"waits": False}])
def test_a_version_that_reached_every_machine_but_never_worked_is_reverted(sign, reachable, capsys):
    prepare(cluster(NEWEST, reachable=reachable, **sign), OLDER)
    assert "continuing without a new snapshot" in capsys.readouterr().err


def test_a_managed_cluster_is_checked_only_before_its_control_plane_changes(monkeypatch):
    monkeypatch.setattr(upgrade_checks, "check_cluster", lambda *_, **__: [problem("webhook guard refuses")])
    running = fake_cluster("dev-eks", api=FakeManagedStack())
    assert prepare(running, "1.35") == prepare(running, "1.34") == prepare(fake_cluster("dev-eks"), "1.36") == []
    with pytest.raises(RefusedError, match=r"still runs 1\.35"):
        prepare(running, "1.36")
    with pytest.raises(RefusedError, match=r"upgrade to 1\.36 first"):
        prepare(running, "1.37")
