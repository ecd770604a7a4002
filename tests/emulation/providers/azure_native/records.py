"""Read resources from the ledger as Azure returns them: with their sub-resources, and without write-only values."""

import re
from collections.abc import Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.azure_native import convert, shapes, validation
from tests.emulation.providers.azure_native.kinds import TYPES
from tests.emulation.providers.azure_native.schema import schema
from tests.emulation.providers.ledger import Entry, Ledger, LedgerError

CLUSTER: Final = "azure-native:containerservice:ManagedCluster"
POOLS: Final = "agentPoolProfiles"
UNORDERED: Final = ("adminGroupObjectIDs", "authorizedIPRanges", "availabilityZones", "nodeTaints")
CHILDREN: Final[Mapping[str, tuple[str, str]]] = {
    CLUSTER: (POOLS, "azure-native:containerservice:AgentPool"),
    "azure-native:network:VirtualNetwork": ("subnets", "azure-native:network:Subnet"),
}
"""Maps each parent type to the property that lists its sub-resources, and to their type."""


def read(ledger: Ledger, entry: Entry) -> dict[str, Any]:
    """Return the outputs that the provider reports for a resource."""
    state = {"name": entry.identity.rpartition("/")[2], **entry.state, "id": entry.identity}
    if api := TYPES.get(entry.type.partition(":")[2]):
        state = readable(state, shapes.Object(api.model))
    if entry.type in CHILDREN:
        listed = CHILDREN[entry.type][0]
        state[listed] = [*state.get(listed, ()), *children(ledger, entry.identity, entry.type)]
    types = schema(entry.type)
    if "properties" not in types.outputs:  # A key takes its properties in one object, and returns them separately.
        state = {**state.get("properties", {}), **state}
    return {**convert.project(rewritten(state), types.outputs), "azureApiVersion": types.api_version}


def rewritten(value: Any, name: str = "") -> Any:
    """Return a value as Azure may return it: with sets in another order, and referenced IDs in another case."""
    match value:
        case dict():
            return {key: rewritten(item, key) for key, item in value.items()}
        case list():
            return sorted(value, reverse=True) if name in UNORDERED else [rewritten(item) for item in value]
        case str() if name != "id" and value.startswith("/subscriptions/"):
            return re.sub(r"(?i)(?<=/resourceGroups/)[^/]+", lambda group: group[0].upper(), value)
    return value


def children(ledger: Ledger, identity: str, token: str) -> list[dict[str, Any]]:
    """Return the separately created sub-resources of a resource, sorted by name."""
    entries = [
        entry
        for entry in ledger.entries(CHILDREN[token][1])
        if entry.identity.lower().startswith(f"{identity.lower()}/")
    ]
    listed = sorted((read(ledger, entry) for entry in entries), key=lambda child: str(child["name"]))
    # In a cluster's list, `type` is the kind of pool. In the pool's own outputs, it is the resource type.
    return [{**child, "type": "VirtualMachineScaleSets"} for child in listed] if token == CLUSTER else listed


def readable(value: Any, shape: shapes.Shape) -> Any:
    """Return a value without the properties that Azure's models mark as write-only."""
    match shape, value:
        case shapes.Object(model), dict():
            _, known = validation.resolve_subtype(value, model)
            by_name = {name: definition for definition in known.values() for name in definition.names}
            return {
                name: readable(item, by_name[name].shape) if name in by_name else item
                for name, item in value.items()
                if not (name in by_name and by_name[name].write_only)
            }
        case shapes.Sequence(item_shape), list():
            return [readable(item, item_shape) for item in value]
    return value


def with_own_pools(ledger: Ledger, cluster: Entry, inputs: Properties) -> Properties:
    """Return the inputs of a cluster's update, with only the pools that were created together with the cluster.

    AKS keeps a pool that a request omits (pulumi-azure-native issue 1686).

    Raises:
        LedgerError: The request lists a pool that does not exist (pulumi-azure-native issue 579).
    """
    requested = {pool["name"]: pool for pool in inputs.get(POOLS, ())}
    existing = {pool["name"] for pool in read(ledger, cluster).get(POOLS, ())}
    if added := sorted(set(requested) - existing):
        raise LedgerError(
            f"{cluster.identity}: an update of a cluster cannot add the agent pool {', '.join(added)}. Create an"
            " AgentPool resource instead"
        )
    return {**inputs, POOLS: [requested.get(pool["name"], pool) for pool in cluster.state.get(POOLS, ())]}
