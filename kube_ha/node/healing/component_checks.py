"""Health checks for the components of a control plane node."""

import http.client
import ssl
import subprocess
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.healing.remedies import Part
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.kubernetes.api_server import describe_failed_checks
from kube_ha.node.kubernetes.static_pods import MANIFESTS

KUBELET_PORT: Final = 10248
PORTS: Final = {Part.CONTROLLER_MANAGER: 10257, Part.SCHEDULER: 10259}
"""Default loopback ports of the controller manager and the scheduler. kubeadm does not change these ports."""

TIMEOUT_SECONDS: Final = 5.0

LIVENESS_PATH: Final = "/livez?exclude=etcd"
"""URL path of the API server's liveness check. It excludes etcd, because a lost quorum is not a fault of the API
server.
"""


def check_components(context: Context) -> Mapping[Part, str | None]:
    """Check this node's components. Return a map from each component to its error message, or to None if it is healthy.

    Components that should not be running are omitted: static pods during a restore, and the kubelet during shutdown.
    """
    checks: dict[Part, Callable[[], str | None]] = {}
    kubelet_active = context.services.active(kubelet.UNIT)
    if kubelet_active:
        checks[Part.KUBELET] = lambda: _check_http(
            http.client.HTTPConnection("127.0.0.1", KUBELET_PORT, TIMEOUT_SECONDS)
        )
    if context.services.active(containerd.UNIT):
        checks[Part.CONTAINERD] = lambda: _containerd(context)
    address = context.machine.address
    tls = cluster_ca.tls_context(context.paths.authority) if _has_ca(context) else None
    if kubelet_active and tls and _has_manifest(context, Part.API_SERVER):
        checks[Part.API_SERVER] = lambda: _check_http(
            http.client.HTTPSConnection(address, API_PORT, timeout=TIMEOUT_SECONDS, context=tls), LIVENESS_PATH
        )
    for part in PORTS:
        if kubelet_active and _has_manifest(context, part):
            checks[part] = partial(check_controller, part)
    return {part: check() for part, check in checks.items()}


def check_controller(name: str, path: str = "/healthz") -> str | None:
    """Return the error of the controller manager's or the scheduler's health check, or None."""
    return _check_http(loopback_connection(PORTS[Part(name)], unverified_tls_context()), path)


def _has_ca(context: Context) -> bool:
    return context.paths.authority.is_file()


def _has_manifest(context: Context, part: Part) -> bool:
    return (context.paths.root / MANIFESTS / f"{part}.yaml").is_file()


def unverified_tls_context() -> ssl.SSLContext:
    """Return a TLS context that accepts self-signed certificates. Use it only for components on loopback."""
    # The default context would load the system's CAs, which takes longer than the request.
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE
    return tls


def loopback_connection(port: int, tls: ssl.SSLContext) -> http.client.HTTPSConnection:
    return http.client.HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS, context=tls)


def _check_http(connection: http.client.HTTPConnection, path: str = "/healthz") -> str | None:
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return f"the component is not responding: {describe_error(error)}"
    finally:
        connection.close()
    return None if response.status == http.client.OK else describe_failed_checks(response.status, body)


def _containerd(context: Context) -> str | None:
    command = [str(Path(context.paths.binaries) / "ctr"), f"--timeout={TIMEOUT_SECONDS:.0f}s", "version"]
    try:
        result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=2 * TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        return "the containerd socket is not responding"
    return None if result.returncode == 0 else " ".join(result.stderr.split())
