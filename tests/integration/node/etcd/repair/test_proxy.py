"""The local etcd proxy in front of real members."""

import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.timeouts import ETCD_PROXY
from kube_ha.node.etcd import local_proxy
from kube_ha.node.etcd.client.etcdctl import EtcdctlError
from kube_ha.node.etcd.cluster import EtcdCluster
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.node.etcd.health import responds_ok
from kube_ha.node.etcd.member import cluster
from tests.support.agent.front import start_local_proxy
from tests.support.agent.processes import eventually
from tests.support.healing.machines import Machines

pytestmark = pytest.mark.timeout(300)

OWN = "member-3"


@pytest.fixture
def endpoint(three: Machines, tmp_path: Path) -> Iterator[str]:
    """Yield the URL of a local etcd proxy that prefers `OWN`."""
    with ExitStack() as stack:
        yield f"https://127.0.0.1:{start_local_proxy(three.machines[OWN].machine, tmp_path, stack)}"


def test_proxy_sends_no_clients_to_a_learner_until_it_is_promoted(
    three: Machines, endpoint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    etcdctl, held = cluster(three.machines["member-1"]).etcdctl, threading.Event()

    def hold(*_: object) -> None:
        held.set()
        raise CloudError("the store is silent right before the promotion")

    def preferred() -> bool:
        try:
            return etcdctl.status(endpoint).member_id == three.status(OWN).member_id
        except EtcdctlError:
            return False

    with monkeypatch.context() as patch:
        patch.setattr(EtcdCluster, "promote", hold)
        three.lose_disk(OWN)
        eventually(lambda: held.is_set() and three.serving(OWN), "the learner has caught up")
        time.sleep(2 * ETCD_PROXY.rise * ETCD_PROXY.downinter / 1000)
        assert three.status(OWN).learner
        assert not etcdctl.status(endpoint).learner
    three.heal()
    eventually(preferred, "the voter is preferred again")


def test_member_without_a_leader_passes_the_proxy_health_check(three: Machines) -> None:
    """Otherwise a leader election would mark all members as down."""
    three.die("member-1", "member-2")
    eventually(lambda: not three.serving(OWN), "the quorum is lost")
    passes = responds_ok(metrics_url(three.machines[OWN].machine.address, local_proxy.CHECK), timeout=2)
    three.boot("member-1", "member-2")
    three.heal()
    assert passes
