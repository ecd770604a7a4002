"""Command behavior that is specific to Google Cloud."""

from collections.abc import Mapping, Sequence

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.cloud_commands import CloudCommands, require_program
from kube_ha.cli.clouds.gcp import check, leftovers, node_pools, protections, session, status
from kube_ha.cli.status.model import ManagedPart
from kube_ha.operations.base.finding import Finding
from kube_ha.operations.base.stack_state import Resource
from kube_ha.settings.stack import Settings


class GcpCommands(CloudCommands):
    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        return list(check.findings(stack, settings, provider))

    def finish_upgrade(self, engine: Engine, version: str) -> None:
        node_pools.upgrade_all(engine, version)

    def managed_parts(self, engine: Engine) -> list[ManagedPart]:
        return list(status.managed_parts(session.for_stack(engine), engine.cluster))

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        protections.disable(session.for_stack(engine), resources)
        return list(protections.describe_retained(configuration.load_settings(engine).region, resources))

    def sweep(self, engine: Engine) -> list[str]:
        return list(leftovers.sweep(session.for_stack(engine), engine.stack, engine.resources()))

    def require_api_access(self, settings: Settings) -> None:
        page = "https://cloud.google.com/kubernetes-engine/docs/how-to/cluster-access-for-kubectl"
        require_program("gke-gcloud-auth-plugin", page)

    def delete_workload_data(self, engine: Engine) -> None:
        leftovers.delete_disks(session.for_stack(engine), engine.stack)

    def find_leftovers(self, engine: Engine, created: Sequence[Resource]) -> list[str]:
        return leftovers.find_labeled(session.for_stack(engine), engine.stack)
