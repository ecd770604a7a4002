"""Whether API servers insist that a kubelet has a certificate of the cluster's CA.

They do where each kubelet has one: from the start in a new cluster, and in one whose machines joined before masters
approved any, as soon as the last of those is gone. An API server learns it when its machine boots.
"""

import http.client
import ssl
from typing import Final

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.base.reader import Reader
from kube_ha.node.agent.cloud import CloudError, NotFoundError
from kube_ha.node.agent.etcd.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.agent.kubernetes.master_keys import PKI
from kube_ha.node.agent.kubernetes.nodes import address
from kube_ha.node.agent.step import Context
from kube_ha.node.etcd.passthrough import ENDPOINT

PORT: Final = 10250
TIMEOUT_SECONDS: Final = 3


def insists(context: Context) -> bool:
    """Whether this machine's API server does; once it does, it goes on."""
    mark = context.paths.state / "kubelets-verified"
    if not mark.is_file():
        try:
            if not known(context):
                if has_nodes(context):
                    return False
                tell(context)
        except CloudError:
            return False
        write(mark, b"")
    return True


def known(context: Context) -> bool:
    """Whether a master has found that all kubelets have one. Raises `CloudError`."""
    try:
        context.cloud.get(_key(context))
    except NotFoundError:
        return False
    return True


def tell(context: Context) -> None:
    """Have the next API servers insist on it. Raises `CloudError`."""
    context.cloud.put(_key(context), b"{}")


def has_nodes(context: Context) -> bool:
    """Whether a Node has ever registered, as etcd says while no API server runs yet; also where it does not answer."""
    pki = context.paths.root / PKI
    etcdctl = Etcdctl(
        context.paths.binaries / "etcdctl",
        pki / "etcd/ca.crt",
        pki / "apiserver-etcd-client.crt",
        pki / "apiserver-etcd-client.key",
    )
    try:
        return etcdctl.holds(ENDPOINT, "/registry/minions/")
    except EtcdctlError:
        return True


def unverified(context: Context, reader: Reader) -> list[str]:
    """Nodes whose kubelet has no certificate of the CA, or does not answer."""
    trusting = ssl.create_default_context(cafile=str(context.paths.authority))
    nodes = reader.items("/api/v1/nodes")
    return [node["metadata"]["name"] for node in nodes if not _verified(address(node), trusting)]


def _verified(host: str | None, trusting: ssl.SSLContext) -> bool:
    if host is None:
        return False
    connection = http.client.HTTPSConnection(host, PORT, timeout=TIMEOUT_SECONDS, context=trusting)
    try:
        connection.connect()
    except OSError:
        return False
    finally:
        connection.close()
    return True


def _key(context: Context) -> str:
    return f"clusters/{context.machine.uid}/kubelets-verified.json"
