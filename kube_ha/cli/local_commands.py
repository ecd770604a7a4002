"""Command behavior that is specific to the local cloud."""

from collections.abc import Mapping

from kube_ha.cli.cloud_commands import CloudCommands
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.object_store import LocalStore, Store
from kube_ha.cli.stack_state import outputs_of
from kube_ha.components.local.self_managed import addresses
from kube_ha.local.provider import ownership
from kube_ha.local.provider.bucket_client import BucketClient
from kube_ha.local.provider.client import Client
from kube_ha.settings.stack import Settings


class LocalCommands(CloudCommands):
    def store(self, engine: Engine) -> Store | None:
        bucket = outputs_of(engine.resources(), "local:index:Bucket", engine.cluster)
        if not bucket:
            return None
        client = Client()
        try:
            ownership.check_ownership(client.root, engine.stack, ownership.current_backend(engine.env))
        except ownership.OwnershipError as error:
            raise EngineError(str(error)) from None
        return LocalStore(BucketClient(client, engine.stack, bucket["name"]))

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        return addresses.plan(settings.network.cidr, settings.topology).machines
