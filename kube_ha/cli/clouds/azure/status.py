"""Reads the state of an AKS cluster for `kube-ha status`."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kube_ha.cli.status.model import ManagedPart
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.azure.node_pools import AKS_VERSION, FAILED
from kube_ha.operations.clouds.azure.session import Azure, explain_errors
from kube_ha.policy.clusters import AKS


def managed_parts(azure: Azure, resources: Sequence[Resource]) -> Iterator[ManagedPart]:
    for identity in (resource["id"] for resource in resources if resource["type"] == AKS):
        with explain_errors():
            cluster = azure.get(identity, AKS_VERSION)["properties"]
        yield managed_part("control plane", cluster.get("currentKubernetesVersion", ""), cluster)
        for pool in cluster.get("agentPoolProfiles", ()):
            yield managed_part(pool["name"], pool.get("currentOrchestratorVersion", ""), pool)


def managed_part(name: str, version: str, properties: Mapping[str, Any]) -> ManagedPart:
    state = properties["provisioningState"]
    is_stopped = properties.get("powerState", {}).get("code") == "Stopped"
    problem = "Stopped" if is_stopped else state if state in FAILED else ""
    return ManagedPart(name, version, problem or state, updating=state not in ("Succeeded", *FAILED), problem=problem)
