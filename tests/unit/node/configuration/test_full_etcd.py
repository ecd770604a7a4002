import pytest

from kube_ha.node.base.machine import Peer, Role
from kube_ha.node.configuration import Part, readiness
from tests.support.agent.fixtures import context_of, document


@pytest.mark.parametrize(
    ("members", "down", "waits"), [(1, 0, False), (3, 0, False), (3, 1, True), (5, 1, False), (5, 2, True)]
)
def test_full_etcd_gets_a_new_quota_unless_a_restart_would_cost_the_quorum(tmp_path, monkeypatch, members, down, waits):
    peers = tuple(Peer(name=f"member-{n}", zone="z", address=f"127.0.{n}.1") for n in range(members))
    context = context_of(document("member-0", peers, role=Role.MEMBER), tmp_path)

    def responds_ok(url, timeout):
        return not url.endswith("/health") and not any(peer.address in url for peer in peers[members - down :])

    monkeypatch.setattr(readiness, "responds_ok", responds_ok)
    assert bool(readiness.reason_to_wait(context, [Part.ETCD])) is waits
