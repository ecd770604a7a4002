"""Run the checks of a CA rotation with the API access of a command."""

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.keys.pod_trust import await_published, fingerprints, old_workers
from kube_ha.toolchain.progress import step


def wait_for_ca_bundle(engine: Engine) -> None:
    # The administrator's kubeconfig has the same CAs as the stack.
    trusted = fingerprints(kubeconfig.ca_certificates(kubeconfig.admin_kubeconfig(engine)))
    with admin_kubectl(engine) as kubectl, step("waiting for the CA bundle to reach all namespaces"):
        await_published(kubectl, trusted)


def workers_with_old_bundle(engine: Engine, *, with_groups: bool = True) -> list[str]:
    with admin_kubectl(engine) as kubectl:
        return old_workers(kubectl, with_groups=with_groups)
