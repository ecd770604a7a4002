"""Access to a deployed cluster on AWS."""

import os
from functools import cached_property

from kube_ha.operations.access.tunnel import Forwarding
from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.refused import UnreachableError
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.clouds.aws.forwarding import SessionManager
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.operations.clouds.aws.store import AwsStore
from kube_ha.operations.cluster import Cluster


class AwsCluster(Cluster):
    @cached_property
    def aws(self) -> Aws:
        self._require_same_cloud()
        return Aws(self.settings.region, self.provider)

    def require_real_service(self) -> None:
        super().require_real_service()
        self._require_same_cloud()

    def _require_same_cloud(self) -> None:
        if self.has_mock_provider and not os.environ.get("AWS_ENDPOINT_URL"):
            raise UnreachableError("the AWS provider is a mock, and AWS_ENDPOINT_URL does not name its emulator")

    def store(self) -> Store | None:
        bucket = self.outputs("aws:s3/bucket:Bucket")
        with explain_errors(self.provider.get("profile")):
            return AwsStore(bucket["bucket"], self.aws) if bucket else None

    def forwarding(self, host: str, port: int) -> Forwarding:
        return SessionManager(self.aws, self.name, plugin.require(), (host, port))
