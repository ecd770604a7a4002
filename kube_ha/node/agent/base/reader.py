"""Aliases kept for compatibility. New code uses `kube_ha.node.agent.base.kubectl`."""

from kube_ha.node.agent.base import kubectl
from kube_ha.node.agent.base.kubectl import METADATA, TABLE, ReadError, load_admin_certificate
from kube_ha.node.agent.step import Context

__all__ = ["METADATA", "TABLE", "ReadError", "Reader", "load_admin_certificate"]


class Reader:
    def __init__(self, context: Context, *, others: bool = False) -> None:
        client = kubectl.endpoint_kubectl(context) if others else kubectl.local_kubectl(context)
        self.get, self.items, self.count = client.read, client.read_items, client.count
