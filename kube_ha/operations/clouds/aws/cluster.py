"""Access to a deployed cluster on AWS. The SDK is slow to import, so the methods import it."""

import os
from typing import TYPE_CHECKING

from kube_ha.operations.access.tunnel import Forwarding
from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.refused import UnreachableError
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.cluster import Cluster

if TYPE_CHECKING:
    from kube_ha.operations.clouds.aws.session import Aws


def require_same_cloud(cluster: Cluster) -> None:
    if cluster.has_mock_provider and not os.environ.get("AWS_ENDPOINT_URL"):
        raise UnreachableError("the AWS provider is a mock, and AWS_ENDPOINT_URL does not name its emulator")


def open_session(cluster: Cluster) -> Aws:
    require_same_cloud(cluster)
    from kube_ha.operations.clouds.aws.session import Aws

    return Aws(cluster.settings.region, cluster.provider)


class AwsCluster(Cluster):
    def require_real_service(self) -> None:
        super().require_real_service()
        require_same_cloud(self)

    def store(self) -> Store | None:
        aws, bucket = open_session(self), self.outputs("aws:s3/bucket:Bucket")
        from kube_ha.operations.clouds.aws.session import explain_errors
        from kube_ha.operations.clouds.aws.store import AwsStore

        with explain_errors(aws.profile):
            return AwsStore(bucket["bucket"], aws) if bucket else None

    def forwarding(self, host: str, port: int) -> Forwarding:
        from kube_ha.operations.clouds.aws.forwarding import SessionManager

        return SessionManager(open_session(self), self.name, plugin.require(), (host, port))
