"""A cluster is whole only when nothing that it should have is missing."""

import gzip
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

import pytest

from kube_ha.drills import cluster, kubeconfig
from kube_ha.drills.cluster import WORN_RESTARTS, Cluster, failed_checks, leads, missing, scenario, worn
from kube_ha.drills.fault import Machine
from kube_ha.node.kubernetes import metrics_server

WHOLE = {"master-1": None}
READY = {"conditions": [{"type": "Ready", "status": "True"}]}
NODE = {"metadata": {"name": "master-1"}, "status": READY}
POD = {"metadata": {"name": "kube-apiserver-master-1"}, "status": READY | {"phase": "Running"}}


def test_nothing_is_missing_in_a_whole_cluster() -> None:
    assert missing(WHOLE, {"master-1": None}, [NODE], [POD], {"balancer-1": True}) == []


def not_ready(thing: dict[str, Any], **status: object) -> dict[str, Any]:
    return thing | {"status": {"conditions": [{"type": "Ready", "status": "False"}]} | status}


WAITING = {"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "restartCount": 7}


@pytest.mark.parametrize(
    ("said", "members", "masters", "nodes", "pods"),
    [
        ("etcd member m: does not answer", {"m": "does not answer"}, {"master-1": None}, [NODE], [POD]),
        ("503", WHOLE, {"master-1": "503"}, [NODE], [POD]),
        ("node master-1 is not Ready", WHOLE, {"master-1": None}, [not_ready(NODE)], [POD]),
        ("node master-2 is not Ready", WHOLE, {"master-1": None, "master-2": None}, [NODE], [POD]),
        ("crash back-off", WHOLE, {"master-1": None}, [NODE], [not_ready(POD, containerStatuses=[WAITING])]),
        ("not ready", WHOLE, {"master-1": None}, [NODE], [not_ready(POD, phase="Pending")]),
    ],
)
def test_what_is_missing_is_said(
    said: str, members: dict[str, Any], masters: dict[str, Any], nodes: list[Any], pods: list[Any]
) -> None:
    assert any(said in problem for problem in missing(members, masters, nodes, pods, {}))


def test_what_belongs_to_a_worker_is_not_missed_in_the_control_plane() -> None:
    proxy = not_ready({"metadata": {"name": "kube-proxy-x", "ownerReferences": [{"kind": "DaemonSet"}]}})
    assert missing({}, {"master-1": None}, [NODE], [proxy | {"spec": {"nodeName": "worker-general-1"}}], {}) == []
    on_master = proxy | {"spec": {"nodeName": "master-1"}}
    assert missing({}, {"master-1": None}, [NODE], [on_master], {}) == ["pod kube-proxy-x is not ready"]


def test_an_add_on_that_the_api_does_without_is_not_waited_for() -> None:
    metadata = {"name": "top", "labels": {"k8s-app": metrics_server.NAME}}
    assert missing({}, {"master-1": None}, [NODE], [not_ready({"metadata": metadata})], {}) == []


def test_a_balancer_that_does_not_serve_or_could_not_take_the_address_is_missing() -> None:
    found = missing(WHOLE, {"master-1": None}, [NODE], [POD], {"balancer-1": True, "balancer-2": False})
    assert found == ["load balancer balancer-2 does not serve, or could not take the address"]


def test_what_a_member_lacks_is_said_in_its_own_words() -> None:
    answer = "[+]data_corruption ok\n[-]non_learner failed: member is learner\n[+]serializable_read ok\n"
    assert failed_checks(answer) == "non_learner failed: member is learner"


class Etcd(ThreadingHTTPServer):
    """Three members on one port, each at an address of its own."""

    def __init__(self, packs: bool) -> None:
        self.leader = "127.0.0.1"
        self.sent: dict[str, list[int]] = {}
        members = self

        class Member(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                address = str(self.connection.getsockname()[0])
                page = f"# much more\netcd_server_is_leader {int(address == members.leader)}\n".encode() * 10_000
                packed = packs and self.headers["Accept-Encoding"] == "gzip"
                content = gzip.compress(page) if packed else page
                members.sent.setdefault(address, []).append(len(content))
                self.send_response(200)
                if packed:
                    self.send_header("Content-Encoding", "gzip")
                self.end_headers()
                self.wfile.write(content)

            def log_message(self, format: str, *args: object) -> None:  # noqa: A002 the base class's name
                """Asking is no event."""

        super().__init__(("", 0), Member)


@pytest.fixture(params=[True, False], ids=["packs", "does not pack"])
def etcd(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Etcd]:
    with Etcd(request.param) as server:
        monkeypatch.setattr(cluster, "ETCD_METRICS_PORT", server.server_port)
        thread = Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


class Machines:
    """As an injector lists them."""

    def machines(self) -> list[Machine]:
        return [Machine(f"master-{i}", "master", "zone-a", f"127.0.0.{i}", member=True) for i in (1, 2, 3)]


def test_only_who_led_last_is_asked_whether_it_leads(etcd: Etcd, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each of these answers takes etcd 8 ms of a core, which is what a drill measures."""
    monkeypatch.setattr(kubeconfig, "load", lambda config: None)
    monkeypatch.setattr(cluster, "Api", lambda access: None)
    asked = Cluster(Path(), Machines())  # type: ignore[arg-type]
    assert [asked.leader() for _ in range(3)] == ["master-1"] * 3
    # The first look asks all, and does not wait for the others once it has the leader.
    assert len(etcd.sent["127.0.0.1"]) == 3
    assert all(len(etcd.sent.get(address, [])) <= 1 for address in ("127.0.0.2", "127.0.0.3"))
    etcd.leader = "127.0.0.3"
    assert asked.leader() == "master-3"
    etcd.leader = ""
    assert asked.leader() is None


@pytest.mark.parametrize("etcd", [True], indirect=True)
def test_a_member_is_asked_for_little_over_a_link_that_may_be_slow(etcd: Etcd) -> None:
    page = cluster.get("127.0.0.1", etcd.server_port, "/metrics")
    assert page is not None
    assert leads(page.content)
    assert etcd.sent["127.0.0.1"][0] < len(page.content) / 10


def machine(role: str, number: int) -> Machine:
    return Machine(f"{role}-{number}", role, "zone-a", "10.0.0.1", member=True)


@pytest.mark.parametrize(
    ("roles", "expected"),
    [
        (["master"], "development"),
        (["master"] * 3 + ["balancer"] * 2, "production"),
        (["master"] * 3 + ["member"] * 5, "critical"),
    ],
)
def test_the_machines_say_which_floors_hold(roles: list[str], expected: str) -> None:
    assert scenario([machine(role, number) for number, role in enumerate(roles)]) == expected


@pytest.mark.parametrize(
    ("restarts", "tier", "expected"),
    [(WORN_RESTARTS, "control-plane", ["m"]), (WORN_RESTARTS - 1, "control-plane", []), (9, "node", [])],
    ids=["often", "seldom", "not of the control plane"],
)
def test_a_master_whose_containers_were_restarted_often_is_worn(restarts: int, tier: str, expected: list[str]) -> None:
    statuses = {"containerStatuses": [{"restartCount": 0}, {"restartCount": restarts}]}
    pod = {"metadata": {"labels": {"tier": tier}}, "spec": {"nodeName": "m"}, "status": statuses}
    assert worn([pod]) == expected
