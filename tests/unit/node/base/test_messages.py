"""Progress lines and status reports show neither Python's error details nor private step names."""

import http.client
import socket
import ssl
import subprocess
from unittest.mock import Mock
from urllib.error import URLError

import pytest

from kube_ha.cli.status.assess import machine_problem
from kube_ha.hosts.session import agent_problem
from kube_ha.local.provider.progress import describe_status
from kube_ha.node.base.messages import describe_error
from kube_ha.node.kubernetes.api_server import not_ready
from tests.support.agent.cas import generate_ca


@pytest.mark.parametrize(
    ("error", "text"),
    [
        (TimeoutError(), "the request timed out"),
        (TimeoutError("the election timed out"), "the election timed out"),
        (URLError(socket.gaierror(-2, "Name or service not known")), "Name or service not known"),
        (ssl.SSLError(1, "[SSL: BAD_CERTIFICATE] bad certificate (_ssl.c:992)"), "bad certificate"),
        (FileNotFoundError(2, "No such file or directory", "/a"), "No such file or directory: '/a'"),
        (http.client.IncompleteRead(b""), "the connection was closed before the response was complete"),
        (http.client.CannotSendRequest(), "cannot send request"),
        (subprocess.TimeoutExpired(["/bin/kubectl", "--token=x"], 6), "kubectl timed out after 6 s"),
        (
            subprocess.CalledProcessError(1, ["kubectl", "--token=x"], stderr=b"Forbidden\n"),
            "kubectl failed: Forbidden",
        ),
        (KeyError("spec"), "the field 'spec' is missing"),
    ],
)
def test_error_is_described_in_words(error, text):
    assert describe_error(error) == text


def test_api_server_that_does_not_finish_the_handshake(tmp_path, monkeypatch):
    (tmp_path / "ca.crt").write_text(generate_ca("kubernetes")[0])
    timeout = TimeoutError("_ssl.c:975: The handshake operation timed out")
    monkeypatch.setattr(http.client.HTTPSConnection, "request", Mock(side_effect=timeout))
    assert not_ready("127.0.0.1", tmp_path / "ca.crt") == "the request timed out"


def test_workstation_translates_the_step_names_that_agents_report():
    report = {"ready": False, "phase": "passthrough", "message": "in progress"}
    lines = {
        agent_problem(Mock(**report)),
        describe_status(Mock(**report)),
        machine_problem(None, Mock(**report, warnings={}), None, cloud_known=False),
    }
    assert lines == {"etcd-proxy: in progress"}
