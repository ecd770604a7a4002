"""Cut a member's power before a step of a restore."""

import threading
from typing import Any

import pytest

from kube_ha.node.backup.restore_step import MemberRestore
from kube_ha.node.etcd.cluster import EtcdCluster
from kube_ha.node.etcd.folders import Folders
from kube_ha.node.etcd.joining import Joining
from tests.support.restore.case import restoring
from tests.support.restore.machines import Restorable

STEPS = {
    "fetched": (EtcdCluster, EtcdCluster._restore_file),
    "restored beside": (Folders, Folders.keep_restored),
    "said so": (MemberRestore, MemberRestore._consent),
    "record renewed": (Joining, Joining._renew_record),
    "mark left": (Joining, Joining._record_restored),
    "stopped": (EtcdCluster, EtcdCluster.abandon),
    "restored adopted": (Folders, Folders.adopt_restored),
    "old set aside": (Folders, Folders.set_aside),
    "started": (EtcdCluster, EtcdCluster.start),
    "mark spent": (Folders, Folders.spend),
}
"""The steps of a restore on a member, in order, as (class, method)."""


class PowerCutError(Exception):
    """A simulated power failure."""


def cut_power(machines: Restorable, names: set[str], step: str, monkeypatch: pytest.MonkeyPatch) -> threading.Event:
    """Cut the power of each named machine once, just before the step. Return an event that is set when all are off."""
    owner, original = STEPS[step]
    pending, off = set(names), threading.Event()

    def wrapped(*arguments: Any, **keywords: Any) -> Any:
        current = next((name for name in pending if machines.agents[name].thread is threading.current_thread()), None)
        if current is None:
            return original(*arguments, **keywords)
        pending.discard(current)
        machines.agents[current].closed = True
        machines.machines[current].cloud.down = True  # type: ignore[attr-defined]
        machines.kill(current)
        if not pending:
            off.set()
        raise PowerCutError(current)

    monkeypatch.setattr(owner, original.__name__, wrapped)
    return off


def assert_restore_survives_crash(
    machines: Restorable, names: set[str], step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    machines.put("k", "before")
    who = "all lose" if len(names) > 1 else "one loses"
    with restoring(machines, "three voters", f"restore; {who} power before: {step}", "done with them") as snapshot:
        machines.put("k", "after")
        off = cut_power(machines, names, step, monkeypatch)
        order = machines.order(snapshot)
        assert off.wait(60), f"no member reached: {step}"
        for name in names:
            machines.agents[name].thread.join(30)
            machines.boot(name)
        machines.await_finished(order)
        machines.heal()
    assert machines.values("k") == {"before"}
    assert machines.record().generation == order.generation
