"""A temporary control plane for reading a snapshot: a single etcd member and a read-only API server.

Both processes listen only on loopback, run at the lowest priority, and are the OOM killer's first choice.
"""

import json
import os
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node.backup.snapshot_file import LOW_PRIORITY, TookTooLongError, raise_if_machine_fault, timeout_for_size
from kube_ha.node.base import cluster_ca
from kube_ha.node.base.files import write
from kube_ha.node.keys.certificates import KeyPair, Request, issue
from kube_ha.node.kubernetes.api.kubectl import Kubectl, KubectlError, ReadError

HOST: Final = "127.0.0.1"
USER: Final = "kube-ha-restore-drill"

START_SECONDS: Final = 300.0
"""Time that the temporary etcd and API server get to start. More time is added for a large snapshot.

Startup takes about ten seconds on an idle machine, but minutes next to a busy control plane.
"""

COMMAND_SECONDS: Final = 15.0
"""Interval at which kubectl also tests a starting API server. kubectl waits longer for a server that is starved."""

EXPENDABLE: Final = (*LOW_PRIORITY, "choom", "-n", "1000", "--")
"""Command prefix that runs a process at the lowest priority and makes it the OOM killer's first choice."""


class ThrowawayError(Exception):
    """The snapshot could not be opened. The message names the failed process and includes its output."""


@dataclass(frozen=True)
class ControlPlaneInputs:
    etcd: Path
    etcdutl: Path
    api_server: Path
    kubectl: Path
    kubernetes_ca: KeyPair
    etcd_ca: KeyPair
    service_account_public: Path
    service_account_key: Path
    encryption: Path
    """Path of the EncryptionConfiguration, which is needed to read the snapshot's Secrets."""


@contextmanager
def open_snapshot(kit: ControlPlaneInputs, snapshot: Path, folder: Path) -> Iterator[Kubectl]:
    """Start a temporary control plane on a snapshot and yield a kubectl client. The caller must delete `folder`.

    Raises:
        ThrowawayError: The restore failed, or a process exited.
        TookTooLongError: The restore or the startup timed out.
    """
    restore(kit.etcdutl, snapshot, folder / "data")
    write_credentials(kit, folder)
    client, peer, api = free_ports(3)
    with ExitStack() as stack:
        etcd = stack.enter_context(process("etcd", etcd_command(kit, folder, client, peer), folder))
        server = stack.enter_context(process("API server", api_command(kit, folder, client, api), folder))
        kubectl = connect(kit, folder, api)
        wait_until_ready(
            kubectl,
            {"etcd": etcd, "API server": server},
            folder,
            timeout_for_size(snapshot.stat().st_size, START_SECONDS),
        )
        yield kubectl


def connect(kit: ControlPlaneInputs, folder: Path, port: int) -> Kubectl:
    def tls() -> ssl.SSLContext:
        context = cluster_ca.tls_context(folder / "kubernetes-ca.crt")
        context.load_cert_chain(folder / "client.crt", folder / "client.key")
        return context

    write(folder / "kubeconfig", json.dumps(kubeconfig(folder, port)).encode())
    return Kubectl(kit.kubectl, folder / "kubeconfig", f"https://{HOST}:{port}", tls=tls)


def restore(etcdutl: Path, snapshot: Path, data: Path, prefix: Sequence[str] = LOW_PRIORITY) -> None:
    """Restore a snapshot to an etcd data directory. This verifies the checksum and preserves revisions."""
    command = [*prefix, str(etcdutl), "snapshot", "restore", str(snapshot), "--data-dir", str(data)]
    seconds = timeout_for_size(snapshot.stat().st_size)
    try:
        result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=seconds)
    except subprocess.TimeoutExpired:
        raise TookTooLongError(
            f"cannot open the snapshot, because `etcdutl snapshot restore` took longer than {seconds:.0f} s. The"
            " machine may be busy, so try again later"
        ) from None
    raise_if_machine_fault("etcdutl", result.returncode, result.stderr)
    if result.returncode != 0:
        raise ThrowawayError(f"etcdutl snapshot restore: {result.stderr.strip()[-300:]}")


def write_credentials(kit: ControlPlaneInputs, folder: Path) -> None:
    for name, issuer, request in (
        ("etcd", kit.etcd_ca, Request(USER, addresses=(HOST,), server=True, client=True)),
        ("api", kit.kubernetes_ca, Request(USER, addresses=(HOST,), server=True)),
        # The client has no group, because `system:masters` would bypass the read-only policy.
        ("client", kit.kubernetes_ca, Request(USER, client=True)),
    ):
        pair = issue(issuer, request)
        write(folder / f"{name}.crt", pair.certificate)
        write(folder / f"{name}.key", pair.key)
    write(folder / "etcd-ca.crt", kit.etcd_ca.certificate)
    write(folder / "kubernetes-ca.crt", kit.kubernetes_ca.certificate)
    write(folder / "policy.jsonl", json.dumps(read_only_policy()).encode())


def read_only_policy() -> dict[str, object]:
    everything = {"namespace": "*", "resource": "*", "apiGroup": "*", "nonResourcePath": "*"}
    return {
        "apiVersion": "abac.authorization.kubernetes.io/v1beta1",
        "kind": "Policy",
        "spec": {"user": USER, "readonly": True, **everything},
    }


def etcd_command(kit: ControlPlaneInputs, folder: Path, client: int, peer: int) -> list[str]:
    """Return the command line for the temporary single-member etcd.

    It disables fsync, so that it does not slow down the disk for the live etcd member on the same machine.
    """
    ca, certificate, key = folder / "etcd-ca.crt", folder / "etcd.crt", folder / "etcd.key"
    return [
        str(kit.etcd),
        f"--data-dir={folder / 'data'}",
        "--unsafe-no-fsync",
        "--force-new-cluster",
        f"--listen-client-urls=https://{HOST}:{client}",
        f"--advertise-client-urls=https://{HOST}:{client}",
        f"--listen-peer-urls=https://{HOST}:{peer}",
        "--client-cert-auth", f"--trusted-ca-file={ca}", f"--cert-file={certificate}", f"--key-file={key}",
        "--peer-client-cert-auth", f"--peer-trusted-ca-file={ca}",
        f"--peer-cert-file={certificate}", f"--peer-key-file={key}",
        "--log-level=error",
    ]  # fmt: skip


def api_command(kit: ControlPlaneInputs, folder: Path, etcd: int, port: int) -> list[str]:
    """Return the command line for the temporary API server, which does not add itself to the `kubernetes` Service."""
    return [
        str(kit.api_server),
        f"--etcd-servers=https://{HOST}:{etcd}",
        f"--etcd-cafile={folder / 'etcd-ca.crt'}",
        f"--etcd-certfile={folder / 'etcd.crt'}",
        f"--etcd-keyfile={folder / 'etcd.key'}",
        f"--encryption-provider-config={kit.encryption}",
        f"--bind-address={HOST}",
        f"--secure-port={port}",
        f"--tls-cert-file={folder / 'api.crt'}",
        f"--tls-private-key-file={folder / 'api.key'}",
        f"--client-ca-file={folder / 'kubernetes-ca.crt'}",
        "--authorization-mode=ABAC",
        f"--authorization-policy-file={folder / 'policy.jsonl'}",
        "--anonymous-auth=false",
        "--service-account-issuer=https://kubernetes.default.svc",
        f"--service-account-key-file={kit.service_account_public}",
        f"--service-account-signing-key-file={kit.service_account_key}",
        "--endpoint-reconciler-type=none",
        "--watch-cache=false",
        "--profiling=false",
    ]


def kubeconfig(folder: Path, port: int) -> Mapping[str, object]:
    cluster = {"server": f"https://{HOST}:{port}", "certificate-authority": str(folder / "kubernetes-ca.crt")}
    user = {"client-certificate": str(folder / "client.crt"), "client-key": str(folder / "client.key")}
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "drill", "cluster": cluster}],
        "users": [{"name": "drill", "user": user}],
        "contexts": [{"name": "drill", "context": {"cluster": "drill", "user": "drill"}}],
        "current-context": "drill",
    }


@contextmanager
def process(name: str, command: list[str], folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    with (folder / f"{name}.log").open("wb") as log:
        child = subprocess.Popen(
            [*EXPENDABLE, *command], stdout=log, stderr=log, cwd=folder, env={**os.environ, "GOMAXPROCS": "1"}
        )
    try:
        yield child
    except Exception:
        # Whatever failed meanwhile may be only a result of this process's end.
        with suppress(subprocess.TimeoutExpired):
            raise_if_machine_fault(f"the temporary {name}", child.wait(0.5), log_tail(folder / f"{name}.log"))
        raise
    finally:
        child.kill()
        child.wait()


def wait_until_ready(
    kubectl: Kubectl, processes: Mapping[str, subprocess.Popen[bytes]], folder: Path, seconds: float = START_SECONDS
) -> None:
    """Wait until the API server can read from etcd. Raises `ThrowawayError` or `TookTooLongError`."""
    deadline, next_command, reason = time.monotonic() + seconds, time.monotonic() + min(seconds, COMMAND_SECONDS), ""
    while True:
        with suppress(ReadError):
            if kubectl.read("/api/v1/namespaces", limit="1"):
                return
        if time.monotonic() >= next_command:
            try:
                kubectl("get", "--raw=/api/v1/namespaces?limit=1")
                return
            except KubectlError as error:
                reason, next_command = str(error), time.monotonic() + COMMAND_SECONDS
        for name, child in processes.items():
            if child.poll() is not None:
                raise ThrowawayError(
                    f"cannot open the snapshot, because the temporary {name} exited with code {child.returncode}:"
                    f" {log_tail(folder / f'{name}.log')}"
                )
        if time.monotonic() > deadline:
            raise TookTooLongError(
                f"cannot open the snapshot, because the temporary API server did not respond within {seconds:.0f}"
                f" s: {reason}"
            )
        time.sleep(0.1)


def log_tail(log: Path) -> str:
    return log.read_text(errors="replace")[-500:].strip()


def free_ports(count: int) -> list[int]:
    """Return ports that the kernel gives to no other program for a minute. A server needs SO_REUSEADDR, as in Go."""
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server((HOST, 0))) for _ in range(count)]
        for listener in sockets:
            # The side that closes a connection first keeps its port in TIME_WAIT.
            with socket.create_connection(listener.getsockname()):
                listener.accept()[0].close()
        return [listener.getsockname()[1] for listener in sockets]
