"""Tests of the Session Manager tunnel to a private API server. All connections use the loopback interface."""

import base64
import json
import os
import signal
import ssl
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from kube_ha.cli.access import api_access, kubeconfig
from kube_ha.control_plane import kubeconfig as written
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.keys.certificates import Request, issue, parse_ca
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.clouds.aws.forwarding import SessionManager
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.agent.cas import ca_secret
from tests.support.cli.api_nodes import Node
from tests.support.cli.aws.fixtures import launch, replace_client

HOST = "prod-aws.elb.eu-west-1.amazonaws.com"

PLUGIN = """\
#!{python}
# Like the real plugin, this fake takes the request from its arguments and the token only from its environment.
import json, os, socket, sys, threading
if sys.argv[1:] == ["--version"]:
    sys.exit(print("1.2.707.0"))
response, region, operation, profile, asked, endpoint = sys.argv[1:]
token, asked = json.loads(os.environ[response]), json.loads(asked)
assert token["TokenValue"] == "secret" and "secret" not in " ".join(sys.argv) and os.environ["AWS_ACCESS_KEY_ID"]
with open("{log}", "a") as log:
    print(json.dumps({{"pid": os.getpid(), "asked": asked, "region": region}}), file=log)
if asked["Target"] == "{broken}":
    sys.exit(print("Cannot perform start session: TargetNotConnected"))
def pump(source, target):
    while data := source.recv(65536):
        target.sendall(data)
    target.shutdown(socket.SHUT_WR)
server = socket.create_server(("127.0.0.1", int(asked["Parameters"]["localPortNumber"][0])))
while True:
    near, _ = server.accept()
    far = socket.create_connection(("127.0.0.1", {api}))
    for pair in ((near, far), (far, near)):
        threading.Thread(target=pump, args=pair, daemon=True).start()
"""


@pytest.fixture
def api(tmp_path: Path) -> Iterator[tuple[int, str]]:
    """Yield the port of a fake API server and the admin kubeconfig."""
    issuer = parse_ca(ca_secret("kubernetes"), "kubernetes")
    leaf = issue(issuer, Request(common_name="kube-apiserver", names=(HOST,), server=True))
    (tmp_path / "api.pem").write_bytes(leaf.certificate + leaf.key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "api.pem")
    trusted = base64.b64encode(issuer.certificate).decode()
    with Node(("127.0.0.1", 0), context).serving() as server:
        yield server.server_port, written.render("prod-aws", f"https://{HOST}:6443", trusted, {})


class FakeSsm:
    """Fake Systems Manager client. moto does not implement sessions."""

    meta = SimpleNamespace(endpoint_url="http://127.0.0.1:9")

    def __init__(self) -> None:
        self.online: list[str] = []
        self.ended: list[str] = []

    def get_paginator(self, operation: str) -> Any:
        assert operation == "describe_instance_information"
        instances = [{"InstanceId": machine, "PingStatus": "Online"} for machine in self.online]
        return SimpleNamespace(paginate=lambda Filters: [{"InstanceInformationList": instances}])  # noqa: N803

    def start_session(self, **asked: Any) -> dict[str, str]:
        assert asked["DocumentName"] == "AWS-StartPortForwardingSessionToRemoteHost"
        return {"SessionId": f"of-{asked['Target']}", "TokenValue": "secret", "StreamUrl": "wss://nowhere"}

    def terminate_session(self, *, SessionId: str) -> None:  # noqa: N803
        self.ended.append(SessionId)


@pytest.fixture
def ssm(aws: Aws) -> Iterator[FakeSsm]:
    """Yield a fake Systems Manager with one etcd member and two control plane nodes online."""
    replace_client(aws, "ssm", fake := FakeSsm())
    for role in ("member", "master", "master"):
        fake.online += launch(aws, 1, {"kube-ha:cluster": "prod-aws", "kube-ha:role": role})
    machines = list(fake.online)
    yield fake
    aws.client("ec2").terminate_instances(InstanceIds=machines)


@pytest.fixture
def sessions(
    aws: Aws, ssm: FakeSsm, api: tuple[int, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Callable[..., SessionManager]:
    """Return a factory for a SessionManager with a fake plugin. Sessions to the machine `broken` fail."""
    monkeypatch.setattr("kube_ha.operations.access.tunnel.CHECK_INTERVAL_SECONDS", 0.2)
    monkeypatch.setattr("kube_ha.operations.access.tunnel.OPENING_SECONDS", 120.0)  # the test host may be busy

    def with_plugin(broken: str = "") -> SessionManager:
        program = tmp_path / plugin.NAME
        program.write_text(PLUGIN.format(python=sys.executable, log=tmp_path / "log", api=api[0], broken=broken))
        program.chmod(0o755)
        monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
        return SessionManager(aws, "prod-aws", plugin.require(), (HOST, 6443))

    return with_plugin


def started_sessions(tmp_path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (tmp_path / "log").read_text().splitlines()]


def test_tunnel_serves_the_api_on_a_local_port_and_verifies_tls(
    sessions: Callable[..., SessionManager], ssm: FakeSsm, api: tuple[int, str], tmp_path: Path
) -> None:
    with api_access.Tunnel(api[1], sessions(), api_access.preferred_port("prod-aws")) as tunnel:
        cluster = yaml.safe_load(tunnel.kubeconfig)["clusters"][0]["cluster"]
        assert (cluster["server"], cluster["tls-server-name"]) == (f"https://127.0.0.1:{tunnel.port}", HOST)
        assert kubeconfig.is_api_reachable(tunnel.kubeconfig)
        assert not kubeconfig.is_api_reachable(tunnel.kubeconfig.replace(HOST, "another.example.com"))
    assert not kubeconfig.is_api_reachable(tunnel.kubeconfig)
    (session,) = started_sessions(tmp_path)
    assert session["asked"]["Target"] == ssm.online[1], "control plane nodes are tried first"
    assert session["asked"]["Parameters"] == {
        "host": [HOST],
        "portNumber": ["6443"],
        "localPortNumber": [str(tunnel.port)],
    }
    assert ssm.ended == [f"of-{ssm.online[1]}"]


def test_tunnel_moves_to_another_machine_when_its_session_ends(
    sessions: Callable[..., SessionManager], ssm: FakeSsm, api: tuple[int, str], tmp_path: Path
) -> None:
    messages: list[str] = []
    with api_access.Tunnel(api[1], sessions(), api_access.preferred_port("prod-aws"), messages.append) as tunnel:
        os.kill(started_sessions(tmp_path)[0]["pid"], signal.SIGKILL)
        wait_until(lambda: len(messages) >= 3, 120, 0.1)
        assert kubeconfig.is_api_reachable(tunnel.kubeconfig)
    first, second = ssm.online[1:]
    assert messages == [
        f"connected through {first}",
        f"lost the connection through {first}; reconnecting",
        f"connected through {second}",
    ]


def test_machine_whose_session_fails_is_skipped(
    sessions: Callable[..., SessionManager], ssm: FakeSsm, api: tuple[int, str], tmp_path: Path
) -> None:
    with api_access.Tunnel(api[1], sessions(ssm.online[1]), api_access.preferred_port("prod-aws")):
        assert [session["asked"]["Target"] for session in started_sessions(tmp_path)] == ssm.online[1:]
    ssm.online = ssm.online[1:2]
    with (
        pytest.raises(RefusedError, match="Cannot perform start session: TargetNotConnected"),
        api_access.Tunnel(api[1], sessions(ssm.online[0]), api_access.preferred_port("prod-aws")),
    ):
        pass


def test_eks_nodes_forward_to_the_private_endpoint(aws: Aws, ssm: FakeSsm, tmp_path: Path) -> None:
    nodes = launch(aws, 2, {"kube-ha:cluster": "dev-eks"})
    ssm.online.append(nodes[1])
    text = written.render("dev-eks", "https://0A1B.gr7.eu-west-1.eks.amazonaws.com", "Q0E=", {})
    manager = SessionManager(aws, "dev-eks", tmp_path, kubeconfig.endpoint(text))
    try:
        assert manager.machines() == [nodes[1]]
    finally:
        aws.client("ec2").terminate_instances(InstanceIds=nodes)
    assert manager.target == ("0a1b.gr7.eu-west-1.eks.amazonaws.com", 443)
    cluster = yaml.safe_load(kubeconfig.via_local_port(text, 16443))["clusters"][0]["cluster"]
    assert (cluster["server"], cluster["tls-server-name"]) == ("https://127.0.0.1:16443", manager.target[0])


def test_error_lists_machines_not_connected_to_session_manager(
    sessions: Callable[..., SessionManager], ssm: FakeSsm
) -> None:
    manager, ssm.online = sessions(), []
    with pytest.raises(RefusedError, match=r"is online in Session Manager: i-\w+, i-\w+, i-\w+\. A new machine"):
        manager.open(1, avoid="")


@pytest.mark.parametrize(("version", "refused"), [("1.2.497.0", True), ("1.2.536.0", False), ("", True)])
def test_old_plugin_that_exposes_session_tokens_is_refused(
    version: str, refused: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(RefusedError, match=r"session-manager-plugin, which is not installed.*(dpkg -i|brew install)"):
        plugin.require()
    (tmp_path / plugin.NAME).write_text(f"#!/bin/sh\necho {version}\n")
    (tmp_path / plugin.NAME).chmod(0o755)
    if refused:
        with pytest.raises(RefusedError, match="is too old"):
            plugin.require()
    else:
        assert plugin.require() == tmp_path / plugin.NAME


def test_plugin_install_command_depends_on_the_platform() -> None:
    assert plugin.install_command("Darwin", "arm64") == "brew install --cask session-manager-plugin"
    assert "ubuntu_arm64/session-manager-plugin.deb" in plugin.install_command("Linux", "aarch64")
