"""Read and adapt a kubeconfig, and test whether its API server is reachable."""

import base64
import shutil
import socket
from typing import Any, Final
from urllib.parse import urlsplit

import yaml

from kube_ha import cluster_tls

TIMEOUT_SECONDS: Final = 3.0


def endpoint(kubeconfig: str) -> tuple[str, int]:
    server = urlsplit(cluster_entry(yaml.safe_load(kubeconfig))["server"])
    return str(server.hostname), server.port or 443


def ca_certificates(kubeconfig: str) -> bytes:
    """Return the kubeconfig's CA certificates as PEM, or empty bytes if it uses the system's trust store."""
    return base64.b64decode(cluster_entry(yaml.safe_load(kubeconfig)).get("certificate-authority-data") or "")


def via_local_port(kubeconfig: str, port: int) -> str:
    """Return a kubeconfig that connects through a forwarded local port and still verifies the original server name."""
    document = yaml.safe_load(kubeconfig)
    entry = cluster_entry(document)
    entry["tls-server-name"] = entry.get("tls-server-name") or endpoint(kubeconfig)[0]
    entry["server"] = f"https://127.0.0.1:{port}"
    return yaml.safe_dump(document, sort_keys=False)


def is_api_reachable(kubeconfig: str, seconds: float = TIMEOUT_SECONDS) -> bool:
    """Return whether a TLS handshake with the kubeconfig's API server succeeds.

    The certificate is verified, so an unrelated server at the same address gives False.
    """
    entry = cluster_entry(yaml.safe_load(kubeconfig))
    host, port = endpoint(kubeconfig)
    ca_bundle = ca_certificates(kubeconfig).decode() or None
    try:
        with (
            socket.create_connection((host, port), seconds) as tcp_socket,
            cluster_tls.client_context(ca_bundle).wrap_socket(
                tcp_socket, server_hostname=entry.get("tls-server-name", host)
            ),
        ):
            return True
    except OSError:
        return False


def missing_plugin_hint(kubeconfig: str) -> str:
    command = yaml.safe_load(kubeconfig)["users"][0]["user"].get("exec")
    if command is None or shutil.which(command["command"]):
        return ""
    return str(command.get("installHint") or f"{command['command']} is not installed")


def cluster_entry(document: Any) -> dict[str, Any]:
    entry: dict[str, Any] = document["clusters"][0]["cluster"]
    return entry
