"""Tests of how a drill finds the etcd leader from member metrics."""

import gzip
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from unittest.mock import Mock

import pytest

from kube_ha.drills import cluster
from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.cluster import Cluster, is_leader
from kube_ha.drills.fault import Machine


class Etcd(ThreadingHTTPServer):
    """Three fake etcd members that share a port, each with its own address."""

    def __init__(self, packs: bool) -> None:
        self.leader = "127.0.0.1"
        self.sent: dict[str, list[int]] = {}
        members = self

        class Member(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                address = str(self.connection.getsockname()[0])
                page = f"# much more\netcd_server_is_leader {int(address == members.leader)}\n".encode() * 10_000
                compressed = packs and self.headers["Accept-Encoding"] == "gzip"
                content = gzip.compress(page) if compressed else page
                members.sent.setdefault(address, []).append(len(content))
                self.send_response(200)
                if compressed:
                    self.send_header("Content-Encoding", "gzip")
                self.end_headers()
                self.wfile.write(content)

            def log_message(self, format: str, *args: object) -> None:  # noqa: A002 the base class's name
                """Suppress request logging."""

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
    """Fake injector that only lists machines."""

    def machines(self) -> list[Machine]:
        return [Machine(f"master-{i}", "master", "zone-a", f"127.0.0.{i}", member=True) for i in (1, 2, 3)]


def test_only_the_last_known_leader_is_queried(etcd: Etcd, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each metrics request costs etcd 8 ms of CPU, which would distort the measurement."""
    monkeypatch.setattr(kubeconfig, "load", lambda config: Mock())
    monkeypatch.setattr(cluster, "Api", lambda access: None)
    target = Cluster(Path(), Machines())  # type: ignore[arg-type]
    assert [target.leader() for _ in range(3)] == ["master-1"] * 3
    # The first call queries all members and returns as soon as it finds the leader.
    assert len(etcd.sent["127.0.0.1"]) == 3
    assert all(len(etcd.sent.get(address, [])) <= 1 for address in ("127.0.0.2", "127.0.0.3"))
    etcd.leader = "127.0.0.3"
    assert target.leader() == "master-3"
    etcd.leader = ""
    assert target.leader() is None


@pytest.mark.parametrize("etcd", [True], indirect=True)
def test_metrics_are_requested_compressed(etcd: Etcd) -> None:
    page = cluster.http_get("127.0.0.1", etcd.server_port, "/metrics")
    assert page is not None
    assert is_leader(page.content)
    assert etcd.sent["127.0.0.1"][0] < len(page.content) / 10
