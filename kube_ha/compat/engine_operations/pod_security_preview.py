"""Warn in a preview about the workloads that a stricter `podSecurity` setting would refuse."""

import pulumi

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base.engine import EngineError
from kube_ha.compat.engine_operations import upgrade_guard
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import PodSecurity
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.checks import refused_workloads
from kube_ha.operations.checks.pod_security import NEEDS_CONFIRMATION
from kube_ha.toolchain.tools.install_method import InstallMethodError


def warn(default: PodSecurity, component: str = "") -> None:
    """Never raise, because a CI pipeline may have no access to the API. `component` is empty for a stack file."""
    heading = f"{NEEDS_CONFIRMATION} {default.level}"
    try:
        upgrade_guard.ensure_kubectl()
        engine = upgrade_guard.RunningComponent(component) if component else upgrade_guard.RunningStack()
        with admin_kubectl(engine) as kubectl:
            lines = refused_workloads.find(kubectl, default)
    except (RefusedError, EngineError, CloudError, InstallMethodError) as error:
        pulumi.warn(f"{heading} may refuse running workloads, which could not be listed: {error}")
        return
    if not lines:
        pulumi.info(f"Pod Security level {default.level} accepts all current workloads")
        return
    advice = (
        "Running pods keep running, but cannot be replaced. Change these workloads, or add their namespaces to"
        " podSecurity.exemptNamespaces."
    )
    listed = "".join(f"  {line}\n" for line in lines)
    pulumi.warn(f"{heading} would refuse the pods of these workloads:\n{listed}{advice}")
