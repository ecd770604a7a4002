"""Command behavior that is specific to AWS."""

from collections.abc import Mapping, Sequence

from kube_ha.cli import configuration
from kube_ha.cli.aws import check, forwarding, leftovers, nodes, protections, session
from kube_ha.cli.aws.store import AwsStore
from kube_ha.cli.cloud_commands import CloudCommands
from kube_ha.cli.deletion import Resource, outputs_of
from kube_ha.cli.engine import Engine
from kube_ha.cli.finding import Finding
from kube_ha.cli.object_store import Store
from kube_ha.cli.way_in import Forwarding
from kube_ha.settings.stack import Settings


class AwsCommands(CloudCommands):
    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        return list(check.findings(stack, settings, provider))

    def store(self, engine: Engine) -> Store | None:
        bucket = outputs_of(engine.resources(), "aws:s3/bucket:Bucket", engine.cluster)
        return AwsStore(bucket["bucket"], session.of(engine)) if bucket else None

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        return nodes.reserved(settings, configuration.provider(engine, settings.cloud))

    def forwarding(self, engine: Engine, host: str, port: int) -> Forwarding:
        return forwarding.of(engine, host, port)

    def describe_nodes(self, engine: Engine) -> str:
        return forwarding.seen(engine)

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        protections.lift(session.of(engine), resources)
        return list(protections.kept(configuration.settings(engine).region, resources))

    def sweep(self, engine: Engine) -> list[str]:
        return list(leftovers.sweep(session.of(engine), engine.stack, engine.resources()))

    def pod_volumes(self, engine: Engine) -> list[str]:
        return list(leftovers.of_pods(session.of(engine), engine.stack))
