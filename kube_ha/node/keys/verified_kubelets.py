"""Decide whether API servers require kubelet serving certificates that the cluster CA signed.

Verification is enabled once every kubelet has such a certificate. A new cluster enables it immediately. A cluster from
an older kube-ha version enables it after the last machine without such a certificate is gone. An API server picks up
the setting when its machine boots.
"""

import http.client
import ssl
from typing import Final

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.node.base.files import write
from kube_ha.node.base.step import Context
from kube_ha.node.etcd.client.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.etcd.local_proxy import ENDPOINT
from kube_ha.node.keys.master_keys import PKI
from kube_ha.node.kubernetes.api.kubectl import Kubectl
from kube_ha.node.kubernetes.api.nodes import address

PORT: Final = 10250
TIMEOUT_SECONDS: Final = 3


def verification_enabled(context: Context) -> bool:
    """Return whether this machine's API server verifies kubelets. Once enabled, verification stays enabled."""
    marker = context.paths.state / "kubelets-verified"
    if not marker.is_file():
        try:
            if not all_verified(context):
                if has_nodes(context):
                    return False
                record_all_verified(context)
        except CloudError:
            return False
        write(marker, b"")
    return True


def all_verified(context: Context) -> bool:
    """Return whether the bucket records that all kubelets have a signed certificate. Raises `CloudError`."""
    try:
        context.cloud.get(_key(context))
    except NotFoundError:
        return False
    return True


def record_all_verified(context: Context) -> None:
    """Record in the bucket that new API servers must verify kubelets. Raises `CloudError`."""
    context.cloud.put(_key(context), b"{}")


def has_nodes(context: Context) -> bool:
    """Return whether etcd stores any Kubernetes Node object, without using an API server.

    If etcd does not respond, assume that it stores one.
    """
    pki = context.paths.root / PKI
    etcdctl = Etcdctl(
        context.paths.binaries / "etcdctl",
        pki / "etcd/ca.crt",
        pki / "apiserver-etcd-client.crt",
        pki / "apiserver-etcd-client.key",
    )
    try:
        return etcdctl.has_prefix(ENDPOINT, "/registry/minions/")
    except EtcdctlError:
        return True


def unverified(context: Context, kubectl: Kubectl) -> list[str]:
    """Return the names of Nodes whose kubelet is unreachable or has no certificate from the cluster CA."""
    tls_context = cluster_ca.tls_context(context.paths.authority)
    nodes = kubectl.read_items("/api/v1/nodes")
    return [node["metadata"]["name"] for node in nodes if not _verified(address(node), tls_context)]


def _verified(host: str | None, tls_context: ssl.SSLContext) -> bool:
    if host is None:
        return False
    connection = http.client.HTTPSConnection(host, PORT, timeout=TIMEOUT_SECONDS, context=tls_context)
    try:
        connection.connect()
    except OSError:
        return False
    finally:
        connection.close()
    return True


def _key(context: Context) -> str:
    return f"clusters/{context.machine.uid}/kubelets-verified.json"
