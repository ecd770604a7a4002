import json
from unittest.mock import Mock

import pytest

from kube_ha.node.base.machine import Peer, Role
from kube_ha.node.configuration import Part, parts, readiness
from kube_ha.node.etcd import etcd, health
from kube_ha.node.etcd.defragmentation import Size
from kube_ha.node.kubernetes import host_configuration
from kube_ha.node.overload.budget import Budget
from tests.support.agent.fixtures import context_of, document


@pytest.mark.parametrize(
    ("members", "down", "waits"), [(1, 0, False), (3, 0, False), (3, 1, True), (5, 1, False), (5, 2, True)]
)
def test_full_etcd_gets_a_new_quota_unless_a_restart_would_cost_the_quorum(tmp_path, monkeypatch, members, down, waits):
    peers = tuple(Peer(name=f"member-{n}", zone="z", address=f"127.0.{n}.1") for n in range(members))
    context = context_of(document("member-0", peers, role=Role.MEMBER), tmp_path)

    def responds_ok(url, timeout):
        return not url.endswith("/health") and not any(peer.address in url for peer in peers[members - down :])

    monkeypatch.setattr(health, "responds_ok", responds_ok)
    assert bool(readiness.reason_to_wait(context, [Part.ETCD])) is waits


@pytest.mark.parametrize("memory_mib", [2048, 4096, 8192, 65_536])
def test_starting_member_reads_no_more_large_writes_than_its_memory_holds(tmp_path, memory_mib):
    me, budget = Peer(name="member-0", zone="z", address="127.0.0.1"), Budget(memory_mib)
    settings = document(me.name, (me,)).etcd
    options = json.loads(etcd.configuration(me, settings, etcd.Files(tmp_path), etcd.Start.with_log(tmp_path), budget))
    assert options["snapshot-count"] < budget.etcd_mib, "each write can have 1 MiB"


def test_member_with_a_large_database_gets_more_time_to_start(tmp_path, monkeypatch):
    me = Peer(name="member-0", zone="z", address="127.0.0.1")
    context = context_of(document(me.name, (me,), role=Role.MEMBER), tmp_path)
    monkeypatch.setattr(parts, "cluster", lambda _: Mock())
    monkeypatch.setattr(host_configuration, "restart_unit", lambda *_, seconds: seconds)

    def allowed_seconds(size):
        monkeypatch.setattr(parts, "database_size", lambda _: Size(size, size, leader=False))
        return parts.apply(context, Part.ETCD, testing=True)

    assert allowed_seconds(0) == 240
    assert allowed_seconds(8 * 1024**3) > 600
