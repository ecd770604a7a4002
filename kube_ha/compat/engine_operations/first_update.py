"""End the first plain `pulumi up` of a self-managed cluster with the application checks."""

import os

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.checks import verify
from kube_ha.compat.engine_operations import upgrade_guard
from kube_ha.node.verify.target import Target
from kube_ha.operations.base.kubectl import kubectl_for
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.environment import no_proxy_variables
from kube_ha.toolchain.tools.install_method import InstallMethodError


class NotTestedError(Exception):
    """The checks cannot run from this workstation."""


def failures(text: str, target: Target) -> list[str]:
    """Run the checks with the kubeconfig `text`, and return the lines that describe the failures.

    Raises:
        NotTestedError: The API is private, or kubectl cannot be installed.
    """
    if not kubeconfig.is_api_reachable(text):
        raise NotTestedError("this workstation cannot reach the API directly")
    os.environ.update(no_proxy_variables(os.environ, [kubeconfig.endpoint(text)[0]]))
    try:
        upgrade_guard.ensure_kubectl()
    except InstallMethodError as error:
        raise NotTestedError(str(error)) from None
    try:
        with kubectl_for(text) as kubectl:
            return list(verify.failure_lines(verify.run_checks(kubectl, target, lambda _: None, waits=False).results))
    except RefusedError as error:
        return [str(error)]
