"""Reads the state of a GKE cluster for `kube-ha status`."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from kube_ha.cli.status.model import ManagedPart
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.gcp.session import ApiError, Google

UPDATING: Final = ("PROVISIONING", "RECONCILING")


def managed_parts(google: Google, name: str) -> Iterator[ManagedPart]:
    try:
        clusters = google.clusters(name)
    except ApiError as error:
        raise RefusedError(str(error)) from None
    if not clusters:
        yield ManagedPart(
            "control plane",
            "",
            "not found",
            problem=f"Google Cloud project {google.project} has no GKE cluster for stack {name}",
        )
    for cluster in clusters:
        yield managed_part("control plane", cluster.get("currentMasterVersion", ""), cluster)
        for pool in cluster.get("nodePools", ()):
            yield managed_part(pool["name"], pool.get("version", ""), pool)


def managed_part(name: str, version: str, description: Mapping[str, Any]) -> ManagedPart:
    state = description["status"]
    causes = "; ".join(condition.get("message", "") for condition in description.get("conditions", ()))
    problem = "" if state in ("RUNNING", *UPDATING) else causes or state
    return ManagedPart(name, version, state, updating=state in UPDATING, problem=problem)
