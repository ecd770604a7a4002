"""Upgrade a stack's AKS node pools for `kube-ha upgrade`."""

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.azure import session
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure.drain import POOL_LABEL, drain_all
from kube_ha.operations.clouds.azure.node_pools import upgrade_pools
from kube_ha.policy.clusters import AKS

__all__ = ["POOL_LABEL", "drain_all"]


def upgrade_all(engine: Engine, target: str) -> None:
    """Upgrade the pools that AKS did not upgrade together with the control plane, one at a time."""
    azure = session.for_stack(engine)
    cluster = next(resource["id"] for resource in engine.resources() if resource["type"] == AKS)
    try:
        upgrade_pools(azure, cluster, target)
    except RefusedError as error:
        raise RefusedError(f"{error}. To resume, run `kube-ha upgrade --stack {engine.stack} --to {target}`") from None
