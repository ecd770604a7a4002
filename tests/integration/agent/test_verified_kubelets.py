"""API servers insist on verified kubelets where all can be: logs of the others would be out of reach."""

import socket
import ssl
import threading
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import verified_kubelets
from kube_ha.node.agent.kubernetes.master_keys import PKI
from kube_ha.node.agent.kubernetes.verified_kubelets import (
    all_verified,
    record_all_verified,
    unverified,
    verification_enabled,
)
from kube_ha.node.agent.step import Context
from kube_ha.node.kubernetes.certificates import KeyPair, Request, issue, parse_ca
from tests.support.agent.authorities import authority_secret
from tests.support.agent.fixtures import idle_member
from tests.support.agent.nodes import node

HOSTS = {"signed": "127.0.0.1", "of-its-own": "127.0.0.2", "silent": "127.0.0.3"}


@pytest.fixture
def context(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Context:
    monkeypatch.setattr(verified_kubelets, "has_nodes", lambda _: False)
    return idle_member(tmp_path)


def test_a_new_cluster_insists_from_the_start(context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    assert verification_enabled(context)
    # So does the next master, which may find the Node of the first.
    monkeypatch.setattr(verified_kubelets, "has_nodes", lambda _: True)
    (context.paths.state / "kubelets-verified").unlink()
    assert verification_enabled(context)


def test_a_cluster_with_older_machines_insists_once_the_last_of_them_is_gone(
    context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(verified_kubelets, "has_nodes", lambda _: True)
    assert not verification_enabled(context)
    assert not all_verified(context)
    record_all_verified(context)
    assert verification_enabled(context)


def test_a_silent_cloud_changes_nothing(context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    silent = Mock(side_effect=CloudError("no answer"))

    monkeypatch.setattr(verified_kubelets, "all_verified", silent)
    assert not verification_enabled(context)
    monkeypatch.undo()
    monkeypatch.setattr(verified_kubelets, "has_nodes", lambda _: False)
    assert verification_enabled(context)
    monkeypatch.setattr(verified_kubelets, "all_verified", silent)
    assert verification_enabled(context)


@pytest.fixture
def port(tmp_path: Path) -> Iterator[int]:
    """Where the kubelets of `HOSTS` listen, but for one."""
    own, others = (parse_ca(authority_secret(name), name) for name in ("kubernetes", "another"))
    (tmp_path / PKI).mkdir(parents=True)
    (tmp_path / PKI / "ca.crt").write_bytes(own.certificate)
    with socket.create_server((HOSTS["signed"], 0)) as first:
        found = first.getsockname()[1]
        with socket.create_server((HOSTS["of-its-own"], found)) as second:
            for listener, issuer in ((first, own), (second, others)):
                host = listener.getsockname()[0]
                pair = issue(issuer, Request("kubelet", addresses=(host,), server=True))
                threading.Thread(target=serve, args=(listener, pair, tmp_path / host), daemon=True).start()
            yield found


def serve(listener: socket.socket, pair: KeyPair, file: Path) -> None:
    """One handshake."""
    file.write_bytes(pair.certificate + pair.key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    try:
        context.wrap_socket(listener.accept()[0], server_side=True).close()
    except OSError:
        return


def test_only_a_kubelet_with_a_certificate_of_the_ca_counts(
    port: int, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(verified_kubelets, "PORT", port)

    reader = Mock(items=lambda _: [node(name, address=host) for name, host in HOSTS.items()])
    assert unverified(context, reader) == ["of-its-own", "silent"]
