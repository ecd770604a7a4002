"""Tests of the pre-upgrade checks."""

import json
from dataclasses import asdict
from typing import Any

import pytest

from kube_ha.cli.keys.key_generations import CERTIFICATE_AUTHORITIES
from kube_ha.node.base.cloud import Instance
from kube_ha.node.etcd.lock import ClusterLock
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.finding import Kind
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades import upgrade_checks
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.recorded import agent_status


class FakeApiServers:
    """Fake API servers behind one address that respond in turn."""

    def __init__(self, *pages: str) -> None:
        self.pages, self.asked = pages, 0

    def run(self, *_: str) -> str:
        self.asked += 1
        return self.pages[self.asked % len(self.pages)]


def metrics_page(start_time: int, removed: str = "") -> str:
    labels = f'group="shop.test",removed_release="{removed}",resource="carts",subresource="",version="v1beta1"'
    used = f"apiserver_requested_deprecated_apis{{{labels}}} 1\n" if removed else ""
    return f"{used}process_start_time_seconds {start_time}\n"


@pytest.mark.parametrize(("removed", "count"), [("1.37", 1), ("1.36", 1), ("1.38", 0), ("", 0)])
def test_removed_api_requested_on_any_server_is_reported(removed: str, count: int) -> None:
    servers: Any = FakeApiServers(metrics_page(1), metrics_page(2), metrics_page(3, removed))
    texts = [str(finding) for finding in upgrade_checks.check_removed_apis(servers, "1.37.2", 3)]
    assert len(texts) == count
    assert all(
        f"a client uses shop.test/v1beta1/carts, which Kubernetes {removed} removes" in finding for finding in texts
    )


def test_servers_that_never_respond_are_only_a_note() -> None:
    (texts,) = upgrade_checks.check_removed_apis(FakeApiServers(metrics_page(1)), "1.37.2", 3)  # type: ignore[arg-type]
    assert (texts.kind, texts.text) == (
        Kind.NOTE,
        "only 1 of 3 API servers could be checked for clients that use removed APIs",
    )


def test_running_rotation_and_cluster_lock_are_reported() -> None:
    cloud = MemoryCloud(Instance("i-1", "masters", "master-1", "z", "127.0.0.1", "t", "t"), {}, {})
    storage = ClusterStorage("u", cloud)  # type: ignore[arg-type]
    assert list(upgrade_checks.check_running_operations(storage, {})) == []
    lock = ClusterLock(cloud, Keys("u").lock, "master-2")
    lock.acquire("replacement", 600)
    texts = [
        finding.text
        for finding in upgrade_checks.check_running_operations(
            storage, {CERTIFICATE_AUTHORITIES.name: {"signing": 1, "trusted": [1, 2]}}
        )
    ]
    assert "Finish it first with `kube-ha rotate-cas`" in texts[0]
    assert (
        texts[1]
        == "another operation (replacement) is in progress on master-2. Try again when that operation has finished"
    )
    lock.release()
    assert list(upgrade_checks.check_running_operations(storage, {})) == []


def test_missing_unready_and_unreachable_control_plane_nodes_are_reported() -> None:
    answers = {"master-1": {"ready": True}, "master-2": {"ready": False, "phase": "etcd", "message": "no quorum"}}

    class Asked:
        def run(self, _: str, path: str, timeout: str) -> str:
            assert timeout == "--request-timeout=0"
            name = path.partition("nodes/http:")[2].partition(":9900/proxy/status")[0]
            if name not in answers:
                raise RefusedError("kubectl: no route to host")
            return json.dumps(asdict(agent_status(**answers[name])))

    found = upgrade_checks.check_agents(Asked(), ("master-1", "master-2", "master-3"), 4)  # type: ignore[arg-type]
    assert [finding.text for finding in found] == [
        "only 3 of 4 control plane nodes are registered. Wait for the others to join the cluster, then try again",
        "master-2 is not ready (etcd: no quorum). Check `kube-ha logs master-2` and docs/on-call.md",
        "cannot read the status of master-3 (kubectl: no route to host)."
        " Check `kube-ha logs master-3` and docs/on-call.md",
    ]


def test_ungrouped_worker_newer_than_the_rollback_target_is_reported() -> None:
    (found,) = upgrade_checks.check_ungrouped_workers({"old": "1.36.4", "new": "1.37.2"}, "1.36.4")
    assert found.text.startswith(
        "worker new runs 1.37.2, which is newer than the target version. A kubelet must not be"
    )
