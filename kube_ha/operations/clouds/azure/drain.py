"""Drain AKS node pools. AKS itself deletes a pool without a drain."""

from collections.abc import Sequence
from contextlib import nullcontext
from typing import Final

from kube_ha.node.base import waiting
from kube_ha.operations.access import kubeconfig
from kube_ha.operations.base.kubectl import Kubectl, install_kubectl, kubectl_for
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure.command_invoke import RemoteKubectl, parse_cluster_id

POOL_LABEL: Final = "kubernetes.azure.com/agentpool"
DRAIN_SECONDS: Final = 1800


def drain_all(cluster_id: str, admin_kubeconfig: str, pools: Sequence[str]) -> None:
    """Move the pods off these pools, within their disruption budgets. May raise `RefusedError`."""
    if is_reachable := kubeconfig.is_api_reachable(admin_kubeconfig):
        install_kubectl()
    remote = RemoteKubectl("", parse_cluster_id(cluster_id))
    with kubectl_for(admin_kubeconfig) if is_reachable else nullcontext(remote) as kubectl:
        # Cordon all pools first, so that no pod moves twice.
        kubectl.run("cordon", f"--selector={POOL_LABEL} in ({','.join(pools)})")
        for pool in pools:
            drain(kubectl, pool)


def drain(kubectl: Kubectl, pool: str) -> None:
    # Azure ends a long remote command, so drain in short attempts.
    options = (f"--selector={POOL_LABEL}={pool}", "--ignore-daemonsets", "--delete-emptydir-data", "--force")
    waiting.retry_call(
        lambda: kubectl.run("drain", *options, "--timeout=45s"), RefusedError, lambda _: True, DRAIN_SECONDS, 5
    )
