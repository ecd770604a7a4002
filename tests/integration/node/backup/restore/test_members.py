"""Restores of real etcd clusters, carried out by the agents."""

import re
import shutil
import threading
from unittest.mock import Mock

import pytest

from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd.cluster import SPARE_BYTES, EtcdCluster
from kube_ha.node.etcd.etcd import UNIT, client_url
from kube_ha.node.etcd.record import Keys, RestoreOrder, State
from tests.support.agent.processes import eventually
from tests.support.restore.case import restoring
from tests.support.restore.machines import UID, Restorable

pytestmark = pytest.mark.timeout(240)


def test_restore_loads_the_snapshot_and_sets_old_data_aside(machines: Restorable) -> None:
    machines.put("k", "before")
    machines.put("/registry/masterleases/10.0.0.1")
    with restoring(machines, "three voters", "restore", "the snapshot's content, old data kept aside") as snapshot:
        machines.put("k", "after")
        machines.await_finished(machines.order(snapshot))
        machines.heal()
    assert machines.values("k") == {"before"}
    assert machines.value("/registry/masterleases/10.0.0.1") == "", "stale API server leases must be deleted"
    assert int(machines.status("member-1").revision) > 1_000_000_000, "old watches must not resume"
    assert (machines.record().generation, machines.record().state) == (2, State.FORMED)
    for name in machines.names:
        (kept,) = (machines.volume(name) / "set-aside").iterdir()
        assert f"-{UID}-1-" in kept.name
        log = machines.processes(name).output_end(UNIT, 0)
        assert "initial corruption check" not in log, "all have the same, and would wait for each other"


def test_cluster_with_all_databases_corrupt_reports_it_and_is_restored(machines: Restorable) -> None:
    machines.put("k", "before")
    machines.snapshot()
    machines.die(*machines.names)
    for name in machines.names:
        (machines.data(name) / "member/snap/db").write_bytes(b"?" * 1024**2)
    machines.boot()
    pending = set(machines.names)

    def all_said_so() -> bool:
        pending.difference_update(name for name, agent in machines.agents.items() if "data is damaged" in agent.message)
        return not pending

    eventually(all_said_so, "each names the damage")
    assert machines.restore(yes=True) == 0
    machines.heal()
    assert machines.values("k") == {"before"}


def test_restoring_a_snapshot_twice_does_not_reuse_revisions(machines: Restorable) -> None:
    with restoring(machines, "three voters", "restore, and again the same snapshot", "no revision twice") as snapshot:
        machines.await_finished(machines.order(snapshot))
        machines.heal()
        machines.put("k")
        seen = machines.status("member-1").revision
        machines.await_finished(machines.order(snapshot))
        machines.heal()
    assert machines.status("member-1").revision > seen, "a client's watch would resume in another history"


def test_late_member_does_not_undo_writes_made_after_the_restore(machines: Restorable) -> None:
    machines.put("k", "before")
    with restoring(machines, "three voters, one away", "restore; it comes late", "a voter, none rewound") as snapshot:
        machines.die("member-3")
        machines.await_finished(machines.order(snapshot))
        eventually(lambda: machines.serving("member-1"), "two serve")
        machines.put("k", "after the restore")
        machines.boot("member-3")
        machines.heal()
    assert machines.value("k", by="member-3") == "after the restore"
    assert machines.record().generation == 2


@pytest.mark.parametrize("damage", ["changed", "truncated", "gone", "another"])
def test_corrupt_snapshot_does_not_stop_any_member(machines: Restorable, damage: str) -> None:
    machines.put("k", "v")
    before = machines.listed("member-1"), [machines.pid(name) for name in machines.names]
    another = machines.content(machines.snapshot())

    def is_void() -> bool:
        return bool(RestoreOrder.model_validate_json(machines.store.get(Keys(UID).restore)[0]).withdrawn)

    with restoring(machines, f"three voters, snapshot {damage}", "restore", "refused, no member stopped") as snapshot:
        content = machines.content(snapshot)
        # Corrupt the snapshot before any member can download it.
        machines.damage(snapshot, {
            "changed": content[:5000] + b"?" + content[5001:], "truncated": content[: len(content) // 2], "gone": None,
            "another": another,
        }[damage])  # fmt: skip
        order = machines.order(snapshot)
        eventually(lambda: machines.progress(order).is_impossible, "the members report the failure")
        eventually(is_void, "the order is withdrawn")
        machines.heal()
    assert (machines.listed("member-1"), [machines.pid(name) for name in machines.names]) == before
    assert machines.value("k") == "v"
    assert not machines.progress(order).left


def test_restore_recovers_the_cluster_after_all_disks_are_lost(machines: Restorable) -> None:
    machines.put("k", "v")
    with restoring(machines, "three voters", "every disk is lost; restore", "three voters again") as snapshot:
        machines.die(*machines.names)
        for name in machines.names:
            machines.wipe(name)
        machines.boot()
        for name in machines.names:
            machines.await_said(name, "never form")
        machines.await_finished(machines.order(snapshot))
        machines.heal()
    assert machines.value("k", by="member-3") == "v"


def test_member_that_was_joining_when_the_quorum_ended_joins_the_restored_cluster(machines: Restorable, monkeypatch):
    remove, quorum_ended, restored = EtcdCluster.remove, threading.Event(), threading.Event()

    def remove_without_quorum(cluster, member_id):
        if quorum_ended.is_set():
            return remove(cluster, member_id)
        # The member that gets the requests survives. After the restore, it does not know the old member's ID.
        others = (member for member in machines.members[1:] if client_url(member.address) not in cluster._endpoints)
        machines.lose_disk(next(others).name)
        quorum_ended.set()
        eventually(restored.is_set, "the other members have restored")
        raise NotYetError("etcdserver: unhealthy cluster")

    monkeypatch.setattr(EtcdCluster, "remove", remove_without_quorum)
    machines.put("k", "v")
    with restoring(machines, "three voters", "a disk is lost during a join; restore", "three voters again") as snapshot:
        machines.lose_disk("member-1")
        eventually(quorum_ended.is_set, "member-1 tries to join")
        machines.await_finished(machines.order(snapshot))
        restored.set()
        machines.heal()
    assert machines.values("k") == {"v"}


def test_restore_resumes_after_an_object_store_outage(machines: Restorable) -> None:
    machines.put("k", "before")
    with restoring(
        machines, "three voters", "restore; the store is silent a while", "done when it is back"
    ) as snapshot:
        machines.put("k", "after")
        order = machines.order(snapshot)
        eventually(lambda: bool(machines.progress(order).prepared), "a member has the snapshot")
        clouds = [machines.machines[name].cloud for name in machines.names]
        for cloud in clouds:
            cloud.down = True  # type: ignore[attr-defined]
        unavailable = re.compile("does not respond|is not responding")
        eventually(lambda: all(unavailable.search(machines.agents[n].message) or machines.serving(n)
                               for n in machines.names), "members serve or report why not")  # fmt: skip
        for cloud in clouds:
            cloud.down = False  # type: ignore[attr-defined]
        machines.await_finished(order)
        machines.heal()
    assert machines.values("k") == {"before"}


@pytest.mark.parametrize("copies", [0.5, 1.5])
def test_restore_needs_space_for_one_copy_of_the_snapshot(
    machines: Restorable, monkeypatch: pytest.MonkeyPatch, copies: float
) -> None:
    snapshot = machines.snapshot()
    size = len(machines.content(snapshot))
    volumes, usage = {context.paths.etcd_volume for context in machines.machines.values()}, shutil.disk_usage

    def tight(path):
        if path not in volumes:
            return usage(path)
        return usage(path)._replace(free=SPARE_BYTES + int(size * (copies - (path / "snapshot.restoring").exists())))

    monkeypatch.setattr(shutil, "disk_usage", tight)
    order = machines.order(snapshot)
    eventually(lambda: machines.progress(order).is_impossible or machines.progress(order).finished, "an end")
    refusals = " ".join(machines.progress(order).failed.values())
    assert "set-aside" in refusals if copies < 1 else not refusals


def test_full_disk_is_reported_and_does_not_stop_any_member(
    machines: Restorable, monkeypatch: pytest.MonkeyPatch
) -> None:
    machines.put("k", "v")

    with restoring(machines, "three voters, disks full", "restore", "refused, no member stopped") as snapshot:
        monkeypatch.setattr(type(machines.store), "download", Mock(side_effect=OSError(28, "No space left on device")))
        order = machines.order(snapshot)
        eventually(lambda: machines.progress(order).is_impossible, "the members report the failure")
        assert all("No space left on device" in reason for reason in machines.progress(order).failed.values())
        machines.heal()
    assert machines.value("k") == "v"
