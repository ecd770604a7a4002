"""GKE's node pools after its control plane.

By themselves they follow on some weekend, and never where minor upgrades are excluded. The program cannot name their
version: it would undo each patch that GKE brings.
"""

import time
from typing import Any, Final

from kube_ha.cli.engine import Engine
from kube_ha.cli.gcp import session
from kube_ha.cli.gcp.session import AnswerError, Google
from kube_ha.cli.refused import RefusedError
from kube_ha.settings.kubernetes_version import minor
from kube_ha.toolchain.progress import step

OF_CONTROL_PLANE: Final = "-"
"""GKE's word for the version that it has."""
LOOK_SECONDS: Final = 15.0


def follow(engine: Engine, target: str) -> None:
    """Upgrade those that are older than `target`, one at a time.

    Raises:
        RefusedError: one fails; says how to go on.
    """
    google = session.of(engine)
    try:
        for cluster in google.clusters(engine.cluster):
            behind = [pool["name"] for pool in cluster.get("nodePools", ()) if minor(pool["version"]) < minor(target)]
            for number, pool in enumerate(behind, 1):
                with step(f"node pool {pool} to {target} ({number} of {len(behind)})"):
                    upgrade(google, cluster, pool)
    except (AnswerError, RefusedError) as error:
        raise RefusedError(f"{error}. To go on: make upgrade STACK={engine.stack} TO={target}") from None


def upgrade(google: Google, cluster: dict[str, Any], pool: str) -> None:
    """Until GKE has replaced its nodes; it gives each an hour to drain. Raises `AnswerError` and `RefusedError`."""
    place = f"{google.home}/locations/{cluster['location']}"
    update = {"desiredNodePoolId": pool, "desiredNodeVersion": OF_CONTROL_PLANE}
    operation = google.ask("container", f"{place}/clusters/{cluster['name']}", "PUT", json={"update": update})
    while operation["status"] != "DONE":
        time.sleep(LOOK_SECONDS)
        operation = google.ask("container", f"{place}/operations/{operation['name']}")
    if error := operation.get("error"):
        raise RefusedError(f"node pool {pool}: {error.get('message')}")
