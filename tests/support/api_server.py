"""A real API server with RBAC, on a real etcd, on loopback addresses."""

import json
import os
import ssl
import subprocess
from base64 import b64encode
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.base import cluster_ca
from kube_ha.node.base.step import Context
from kube_ha.node.keys.certificates import Request, issue, parse_ca
from kube_ha.node.keys.master_keys import PKI
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG, Kubectl, ReadError
from kube_ha.toolchain import cache
from tests.support.agent.cas import ca_secret
from tests.support.agent.processes import eventually

HOST: Final = "127.0.0.1"
PAIR: Final = {"certificate": "crt", "key": "key"}


@dataclass(frozen=True)
class ApiServer:
    """A running API server."""

    folder: Path
    url: str
    kubectl: Kubectl
    """kubectl with the administrator's credentials."""
    etcd_port: int = 0

    def kubeconfig(self, user: Mapping[str, str]) -> Path:
        """Write a kubeconfig for another user, and return its path."""
        path = self.folder / "user.kubeconfig"
        path.write_text(json.dumps(kubeconfig(self.folder, self.url, user)))
        return path

    def reached_by(self, context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
        """Make this server the local API server of the agent in `context`, and write the files that kubeadm would
        write.
        """
        port = urlsplit(self.url).port
        monkeypatch.setattr("kube_ha.node.kubernetes.api.kubectl.API_PORT", port)
        kubernetes = context.machine.kubernetes.model_copy(update={"endpoint": f"{HOST}:{port}"})
        context.machine = context.machine.model_copy(update={"address": HOST, "kubernetes": kubernetes})
        for path, text in {
            KUBECONFIG: embedded_credentials(self.folder),
            f"{PKI}/ca.crt": (self.folder / "ca.crt").read_text(),
        }.items():
            (context.paths.root / path).parent.mkdir(parents=True, exist_ok=True)
            (context.paths.root / path).write_text(text)
        context.paths.run.mkdir(parents=True, exist_ok=True)


def admin_tls(folder: Path) -> ssl.SSLContext:
    tls = cluster_ca.tls_context(folder / "ca.crt")
    tls.load_cert_chain(folder / "admin.crt", folder / "admin.key")
    return tls


def embedded_credentials(folder: Path) -> str:
    """Return the administrator's certificate and key as lines of a kubeadm kubeconfig."""
    pair = {part: b64encode((folder / f"admin.{end}").read_bytes()).decode() for part, end in PAIR.items()}
    return "".join(f"    client-{part}-data: {content}\n" for part, content in pair.items())


@contextmanager
def running(folder: Path, *flags: str) -> Iterator[ApiServer]:
    """Run etcd and an API server during the block. Skip the test if the Kubernetes binaries are missing."""
    try:
        cache.binary("kube-apiserver")
    except cache.MissingToolError as error:
        pytest.skip(str(error))
    client, peer, port = free_ports(3)
    url = f"https://{HOST}:{port}"
    write_keys(folder)
    with ExitStack() as processes:
        processes.enter_context(process("etcd", etcd_command(folder, client, peer), folder))
        server = processes.enter_context(process("api", [*api_server_command(folder, client, port), *flags], folder))
        administrator = {"client-certificate": str(folder / "admin.crt"), "client-key": str(folder / "admin.key")}
        (folder / "kubeconfig").write_text(json.dumps(kubeconfig(folder, url, administrator)))
        kubectl = Kubectl(cache.binary("kubectl"), folder / "kubeconfig", url, tls=lambda: admin_tls(folder))
        eventually(lambda: is_ready(server, kubectl), f"the API server answers; see {folder / 'api.log'}")
        yield ApiServer(folder, url, kubectl, client)


def is_ready(server: subprocess.Popen[bytes], kubectl: Kubectl) -> bool:
    """Return whether the API server is ready and has created the `kube-system` namespace.

    The check sends its requests directly, because a loop of kubectl processes slows down all other tests.
    """
    assert server.poll() is None, "the API server ended"
    try:
        return kubectl.read_text("/readyz") == "ok" and kubectl.read("/api/v1/namespaces/kube-system") is not None
    except ReadError:
        return False


def write_keys(folder: Path) -> None:
    """Write the certificates and the service account key."""
    issuer = parse_ca(ca_secret("kubernetes"), "kubernetes-ca")
    (folder / "ca.crt").write_bytes(issuer.certificate)
    (folder / "ca.key").write_bytes(issuer.key)
    for name, request in {
        "api": Request("kube-apiserver", addresses=(HOST,), server=True),
        "admin": Request("admin", organization="system:masters", client=True),
    }.items():
        pair = issue(issuer, request)
        (folder / f"{name}.crt").write_bytes(pair.certificate)
        (folder / f"{name}.key").write_bytes(pair.key)
    key = ec.generate_private_key(ec.SECP256R1())
    traditional, no_encryption = serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
    private = key.private_bytes(serialization.Encoding.PEM, traditional, no_encryption)
    (folder / "accounts.key").write_bytes(private)


def etcd_command(folder: Path, client: int, peer: int) -> list[str]:
    """Return the command for a single etcd member without fsync."""
    clients, peers = f"http://{HOST}:{client}", f"http://{HOST}:{peer}"
    return [
        str(cache.binary("etcd")), "--unsafe-no-fsync", "--log-level=error", f"--data-dir={folder / 'data'}",
        f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}",
        f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}",
    ]  # fmt: skip


def api_server_command(folder: Path, client: int, port: int) -> list[str]:
    """Return the command for an API server with RBAC."""
    return [
        str(cache.binary("kube-apiserver")), f"--etcd-servers=http://{HOST}:{client}",
        f"--bind-address={HOST}", f"--secure-port={port}", "--endpoint-reconciler-type=none",
        f"--tls-cert-file={folder / 'api.crt'}", f"--tls-private-key-file={folder / 'api.key'}",
        f"--client-ca-file={folder / 'ca.crt'}", "--authorization-mode=RBAC", "--allow-privileged",
        "--service-account-issuer=https://kubernetes.default.svc",
        f"--service-account-key-file={folder / 'accounts.key'}",
        f"--service-account-signing-key-file={folder / 'accounts.key'}",
    ]  # fmt: skip


def kubeconfig(folder: Path, url: str, user: Mapping[str, str]) -> dict[str, object]:
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "c", "cluster": {"server": url, "certificate-authority": str(folder / "ca.crt")}}],
        "users": [{"name": "u", "user": dict(user)}],
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "current-context": "c",
    }


@contextmanager
def process(name: str, command: list[str], folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command during the block, and write its output to `<name>.log` in `folder`."""
    with (folder / f"{name}.log").open("wb") as log:
        started = subprocess.Popen(command, stdout=log, stderr=log, cwd=folder, env={**os.environ, "GOMAXPROCS": "2"})
    try:
        yield started
    finally:
        started.kill()
        started.wait()
