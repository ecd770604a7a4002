"""Command behavior that is specific to AWS."""

from collections.abc import Mapping, Sequence

from kube_ha.cli import configuration
from kube_ha.cli.api_access import Forwarding
from kube_ha.cli.aws import check, forwarding, leftovers, nodes, protections, session, status
from kube_ha.cli.aws.store import AwsStore
from kube_ha.cli.cloud_commands import CloudCommands
from kube_ha.cli.engine import Engine
from kube_ha.cli.finding import Finding
from kube_ha.cli.object_store import Store
from kube_ha.cli.stack_state import Resource, outputs_of
from kube_ha.cli.status.model import Instance, ManagedPart
from kube_ha.settings.stack import Settings


class AwsCommands(CloudCommands):
    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        return list(check.findings(stack, settings, provider))

    def store(self, engine: Engine) -> Store | None:
        bucket = outputs_of(engine.resources(), "aws:s3/bucket:Bucket", engine.cluster)
        return AwsStore(bucket["bucket"], session.for_stack(engine)) if bucket else None

    def instances(self, engine: Engine) -> list[Instance]:
        return list(status.instances(session.for_stack(engine), engine.resources()))

    def console(self, engine: Engine, instance: Instance) -> str:
        return status.console(session.for_stack(engine), instance.id)

    def managed_parts(self, engine: Engine) -> list[ManagedPart]:
        return list(status.managed_parts(session.for_stack(engine), engine.resources()))

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        return nodes.reserved_addresses(settings, configuration.provider_config(engine, settings.cloud))

    def forwarding(self, engine: Engine, host: str, port: int) -> Forwarding:
        return forwarding.for_stack(engine, host, port)

    def describe_nodes(self, engine: Engine) -> str:
        return forwarding.describe_target_health(engine)

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        protections.disable(session.for_stack(engine), resources)
        return list(protections.describe_retained(configuration.load_settings(engine).region, resources))

    def sweep(self, engine: Engine) -> list[str]:
        return list(leftovers.sweep(session.for_stack(engine), engine.stack, engine.resources()))

    def pod_volumes(self, engine: Engine) -> list[str]:
        return list(leftovers.pod_volumes(session.for_stack(engine), engine.stack))
