"""A cluster is whole only when nothing that it should have is missing."""

import gzip
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from kube_ha.drills import cluster, kubeconfig
from kube_ha.drills.cluster import Cluster, is_leader
from kube_ha.drills.fault import Machine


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
    page = cluster.http_get("127.0.0.1", etcd.server_port, "/metrics")
    assert page is not None
    assert is_leader(page.content)
    assert etcd.sent["127.0.0.1"][0] < len(page.content) / 10
