"""Command behavior that is specific to Azure."""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager

from kube_ha.cli.access import kubeconfig as kubeconfigs
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.azure import check, command_invoke, node_pools, protections, session, status
from kube_ha.cli.clouds.cloud_commands import CloudCommands, require_program
from kube_ha.cli.status.model import ManagedPart
from kube_ha.operations.base.finding import Finding
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.stack_state import Resource
from kube_ha.settings.stack import Settings


class AzureCommands(CloudCommands):
    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        return list(check.findings(stack, settings, provider))

    def explain_remote_kubectl(self, engine: Engine, kubeconfig: str) -> bool:
        if kubeconfigs.is_api_reachable(kubeconfig):
            return False
        command_invoke.print_usage(engine)
        return True

    def remote_kubectl(self, engine: Engine) -> AbstractContextManager[Kubectl]:
        return command_invoke.admin_kubectl(engine)

    def finish_upgrade(self, engine: Engine, version: str) -> None:
        node_pools.upgrade_all(engine, version)

    def managed_parts(self, engine: Engine) -> list[ManagedPart]:
        return list(status.managed_parts(session.for_stack(engine), engine.resources()))

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        protections.disable(session.for_stack(engine), resources)
        return list(protections.describe_retained(configuration.load_settings(engine).region, resources))

    def require_api_access(self, settings: Settings) -> None:
        require_program("az", command_invoke.INSTALL_URL)
        if settings.load_balancer.public:
            require_program("kubelogin", "https://azure.github.io/kubelogin/install.html")

    def find_leftovers(self, engine: Engine, created: Sequence[Resource]) -> list[str]:
        return protections.existing_groups(session.for_stack(engine), created)
