"""Access to a deployed cluster on the local cloud."""

from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import Client
from kube_ha.operations.access.tunnel import Forwarding
from kube_ha.operations.base.object_store import LocalStore, Store
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.cluster import Cluster


class LocalCluster(Cluster):
    def store(self) -> Store | None:
        bucket = self.outputs("local:index:Bucket")
        return LocalStore(BucketClient(Client(), self.stack, bucket["name"])) if bucket else None

    def forwarding(self, host: str, port: int) -> Forwarding:
        raise RefusedError(f"the API server at {host}:{port} does not respond. Check `kube-ha status`")
