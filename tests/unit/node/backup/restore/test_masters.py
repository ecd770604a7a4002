"""A control plane node stops its components only when a restore requires it, and restarts them afterwards."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.cli.checks.verify import silent_nodes
from kube_ha.node.backup import restore_step as module
from kube_ha.node.backup.restore import Finished, Preparation, RestoreKeys
from kube_ha.node.backup.restore_step import DISABLED_MANIFESTS, MemberRestore, Restore, withdraw
from kube_ha.node.base.common_objects import read_order
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context, NotYetError
from kube_ha.node.etcd import health
from kube_ha.node.etcd.record import Keys, RestoreOrder
from kube_ha.node.kubernetes import kubelet
from kube_ha.node.kubernetes.static_pods import MANIFESTS
from tests.support.agent.fixtures import document
from tests.support.agent.recorded import MEMBERS, first_master

KEYS = RestoreKeys("u1", 2)
ORDER = RestoreOrder(
    generation=2,
    token="t",  # noqa: S106
    members={member.name: "https://x:2380" for member in MEMBERS},
    snapshot="s",
    sha256="0",
    masters=("master-1",),
)


@pytest.fixture
def master(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Context:
    """Return a stacked control plane node whose API server runs while its manifest exists."""
    context = replace(first_master(tmp_path), services=Mock(active=lambda unit: unit == kubelet.UNIT))
    manifest = tmp_path / MANIFESTS / "kube-apiserver.yaml"
    manifest.parent.mkdir(parents=True)
    manifest.write_text("{}")
    monkeypatch.setattr(module, "processes", lambda component: [1] if manifest.exists() else [])
    monkeypatch.setattr(module, "terminate", lambda component: None)
    monkeypatch.setattr(module, "ORDER_SECONDS", 0)
    monkeypatch.setattr(module, "QUIET_SECONDS", 0)
    monkeypatch.setattr(module, "PREPARE_SECONDS", 0)
    return context


def order(master: Context, prepared: int) -> None:
    master.cloud.put(Keys("u1").restore, ORDER.encode())
    for member in MEMBERS[:prepared]:
        master.cloud.put(KEYS.prepared(member.name), Preparation().encode())


def running(master: Context) -> bool:
    return (master.paths.root / MANIFESTS / "kube-apiserver.yaml").exists()


def test_api_server_runs_until_a_majority_has_the_snapshot(master: Context) -> None:
    step = Restore()
    order(master, prepared=1)
    assert step.tick(master) is None
    assert running(master)
    order(master, prepared=2)
    assert "stopping" in str(step.tick(master)) or "switched" in str(step.tick(master))
    assert not running(master)
    assert master.cloud.get(KEYS.stopped("master-1"))


def test_api_server_and_kubelet_restart_when_the_restore_finishes(master: Context) -> None:
    step = Restore()
    order(master, prepared=2)
    step.tick(master)
    master.cloud.put(KEYS.finished, Finished(member="master-2").encode())
    assert step.tick(master) is None
    assert running(master)
    assert not (master.paths.root / DISABLED_MANIFESTS).exists()
    assert master.services.restart.call_count == 1
    step.tick(master)
    assert master.services.restart.call_count == 1


def test_master_that_missed_the_restore_also_restarts(master: Context) -> None:
    order(master, prepared=2)
    master.cloud.put(KEYS.finished, Finished(member="master-2").encode())
    Restore().tick(master)
    assert running(master)
    assert master.services.restart.call_count == 1


def test_master_with_a_full_disk_restarts_once_and_reports_the_error(
    master: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    step = Restore()
    order(master, prepared=2)
    step.tick(master)
    master.cloud.put(KEYS.finished, Finished(member="master-2").encode())

    with monkeypatch.context() as patch:
        patch.setattr(module, "write", Mock(side_effect=OSError(28, "No space left on device")))
        for _ in range(3):
            with pytest.raises(OSError, match="No space left"):
                step.tick(master)
    assert running(master)
    assert master.services.restart.call_count == 1
    assert step.tick(master) is None
    Restore().tick(master)
    assert master.services.restart.call_count == 1, "the mark is there by now"


def test_stopped_master_stays_stopped_while_the_store_is_down(master: Context) -> None:
    step = Restore()
    order(master, prepared=2)
    step.tick(master)
    master.cloud.down = True  # type: ignore[attr-defined]
    assert "stopped for a restore" in str(step.tick(master))
    assert not running(master)


def test_store_outage_does_not_stop_the_api_server(master: Context) -> None:
    master.cloud.down = True  # type: ignore[attr-defined]
    assert Restore().tick(master) is None
    assert running(master)


def test_withdrawn_order_does_not_stop_the_api_server(master: Context) -> None:
    order(master, prepared=1)
    withdraw(master.cloud, "u1", ORDER, "damaged")
    assert Restore().tick(master) is None
    assert running(master)


def test_a_newer_order_is_not_withdrawn_with_an_older_one(master: Context) -> None:
    newer = ORDER.model_copy(update={"generation": 3})
    master.cloud.put(Keys("u1").restore, newer.encode())
    withdraw(master.cloud, "u1", ORDER, "damaged")
    assert RestoreOrder.model_validate_json(master.cloud.get(Keys("u1").restore)[0]) == newer


def test_order_finished_by_an_earlier_release_is_closed(master: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    """The closed order itself records the end of the restore, so deleting other objects cannot restart it."""
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: True)
    order(master, prepared=3)
    master.cloud.put(KEYS.finished, Finished(member="member-1").encode())
    MemberRestore().finish(master, None, ORDER.generation)
    closed = read_order(master.cloud, "u1")
    assert closed is not None
    assert (closed.finished, set(closed.restored)) == (True, {member.name for member in MEMBERS})
    master.cloud.delete(KEYS.finished)
    assert Restore().tick(master) is None
    assert running(master)


def test_master_without_etcd_that_boots_during_a_restore_waits(master: Context) -> None:
    master.machine = document("master-9", MEMBERS, role=Role.MASTER)
    order(master, prepared=2)
    with pytest.raises(NotYetError, match="restore with ID 2"):
        Restore().run(master)


def test_member_waits_for_the_majority_once_and_then_wakes_the_main_loop(
    master: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "PREPARE_SECONDS", 600)
    monkeypatch.setattr("time.sleep", lambda _: order(master, prepared=3))
    consent = MemberRestore().consent(master, Mock())
    with pytest.raises(NotYetError, match="stopping the control plane"):
        consent(ORDER)
    assert master.wake.is_set()
    for member in MEMBERS:
        master.cloud.delete(KEYS.prepared(member.name))
    with pytest.raises(NotYetError, match="members have the snapshot ready"):
        consent(ORDER)


def test_leases_are_released_before_the_control_plane_may_start(
    master: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: True)
    markers = []
    monkeypatch.setattr(
        module.restored_leases, "release_all", lambda *_: markers.append(master.cloud.list(KEYS.finished))
    )
    order(master, prepared=3)
    MemberRestore().finish(master, Mock(), ORDER.generation)
    assert markers == [[]]
    assert master.cloud.list(KEYS.finished)


def test_node_that_renewed_its_lease_since_the_restore_is_not_awaited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kube_ha.cli.checks.verify.HEARTBEAT_SECONDS", 0)
    versions = {"gone": "90", "back": "101"}
    leases = [{"metadata": {"name": name, "resourceVersion": at}, "spec": {}} for name, at in versions.items()]
    assert list(silent_nodes(Mock(get=lambda *_: {"items": leases}), 100)) == ["gone"]


def test_nothing_changes_without_a_restore_order(master: Context) -> None:
    assert Restore().tick(master) is None
    assert running(master)
    assert master.services.restart.call_count == 0
