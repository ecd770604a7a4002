"""The commands' operations that a Pulumi run needs on a running cluster. Each is imported when it is first called."""

# ruff: noqa: PLC0415

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kube_ha.node.base.machine import PodSecurity
    from kube_ha.node.verify.target import Target


class UnavailableError(Exception):
    """The operation cannot run from this workstation."""


def guard_upgrade(target: str, component: str) -> None:
    """Check the cluster and take a snapshot before an upgrade. Raise RunError if that fails."""
    from kube_ha.compat.engine_operations import upgrade_guard

    upgrade_guard.guard(target, component)


def preview_pod_security(default: PodSecurity, component: str) -> None:
    """Warn about the workloads that a Pod Security level would refuse."""
    from kube_ha.compat.engine_operations import pod_security_preview

    pod_security_preview.warn(default, component)


def application_failures(kubeconfig: str, target: Target) -> list[str]:
    """Run the application checks, and return the lines that describe the failures."""
    from kube_ha.compat.engine_operations import first_update

    try:
        return first_update.failures(kubeconfig, target)
    except first_update.NotTestedError as error:
        raise UnavailableError(str(error)) from None


def drain_aks_pools(cluster_id: str, kubeconfig: str, pools: Sequence[str]) -> None:
    from kube_ha.operations.base.refused import RefusedError
    from kube_ha.operations.clouds.azure.drain import drain_all
    from kube_ha.toolchain.tools.install_method import InstallMethodError

    try:
        drain_all(cluster_id, kubeconfig, pools)
    except (RefusedError, InstallMethodError) as error:
        raise UnavailableError(str(error)) from None
