"""The agent proxies the metrics of components that listen on a control plane node's loopback address."""

import ssl
import urllib.error
import urllib.request
from contextlib import ExitStack
from http.server import ThreadingHTTPServer
from pathlib import Path

import pytest

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.step import Context
from kube_ha.node.healing import component_metrics
from kube_ha.node.healing.remedies import Part
from kube_ha.node.healing.status import Reporter, serve
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG
from tests.support import api_server
from tests.support.agent.servers import Quiet, serving


class Scheduler(Quiet):
    """Fake scheduler that requires a client certificate."""

    def do_GET(self) -> None:
        known = isinstance(self.connection, ssl.SSLSocket) and self.connection.getpeercert()
        self.send_response(200 if known and self.path == "/metrics" else 403)
        self.end_headers()
        self.wfile.write(b"scheduler_pending_pods 0\n")


@pytest.fixture
def port(tmp_path: Path, open_things: ExitStack) -> int:
    api_server.write_keys(tmp_path)
    tls = cluster_ca.tls_context(tmp_path / "ca.crt", ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "api.crt", tmp_path / "api.key")
    tls.verify_mode = ssl.CERT_OPTIONAL
    server = ThreadingHTTPServer(("127.0.0.1", 0), Scheduler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    return serving(server, open_things).server_port


def test_metrics_proxy_uses_the_admin_certificate_and_reports_errors(
    context: Context, port: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    context.paths.run.mkdir(parents=True, exist_ok=True)
    kubeconfig = context.paths.root / KUBECONFIG
    kubeconfig.parent.mkdir(parents=True)
    kubeconfig.write_text(api_server.embedded_credentials(tmp_path))
    monkeypatch.setitem(component_metrics.PORTS, Part.SCHEDULER, port)
    monkeypatch.setitem(component_metrics.PORTS, Part.CONTROLLER_MANAGER, 9)
    server = serve(context, Reporter(context), 0)
    url = f"http://127.0.0.1:{server.server_port}/metrics/"
    with urllib.request.urlopen(f"{url}kube-scheduler", timeout=5) as answer:  # noqa: S310
        assert answer.read() == b"scheduler_pending_pods 0\n"
    for name, status in {"kube-controller-manager": 502, "kube-apiserver": 404}.items():
        with pytest.raises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(url + name, timeout=5)  # noqa: S310
        assert refused.value.code == status
