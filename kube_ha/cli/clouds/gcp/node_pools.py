"""Upgrade a stack's GKE node pools for `kube-ha upgrade`."""

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.gcp import session
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.gcp.node_pools import upgrade_pools
from kube_ha.operations.clouds.gcp.session import ApiError


def upgrade_all(engine: Engine, target: str) -> None:
    google = session.for_stack(engine)
    try:
        for cluster in google.clusters(engine.cluster):
            upgrade_pools(google, cluster, target)
    except (ApiError, RefusedError) as error:
        raise RefusedError(f"{error}. To resume, run `kube-ha upgrade --stack {engine.stack} --to {target}`") from None
