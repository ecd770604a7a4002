"""Provider functions (invokes) of the mock Azure provider."""

import json
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.azure_native import records
from tests.emulation.providers.azure_native.outputs import TENANT, stable_uuid
from tests.emulation.providers.ledger import Ledger
from tests.emulation.providers.published import Config

SUBSCRIPTION: Final = "00000000-0000-4000-8000-000000000002"
AKS_SERVER_ID: Final = "6dae42f8-4368-4678-94ff-3960e28e3630"
"""Application ID of the AKS server in Entra ID. It is the same in every tenant."""


def client(args: Properties, config: Config) -> dict[str, Any]:
    return {
        "clientId": stable_uuid("client"),
        "objectId": stable_uuid("object"),
        "subscriptionId": config.get("subscriptionId", SUBSCRIPTION),
        "tenantId": TENANT,
    }


def managed_cluster(args: Properties, config: Config) -> dict[str, Any]:
    return find(records.CLUSTER, args["resourceGroupName"], args["resourceName"])


def credentials(args: Properties, config: Config) -> dict[str, Any]:
    """Return the user kubeconfig of an AKS cluster that uses Entra ID."""
    cluster = managed_cluster(args, config)
    return kubeconfigs(args["resourceName"], cluster.get("privateFQDN") or cluster["fqdn"])


def kubeconfigs(name: str, host: str) -> dict[str, Any]:
    """Return a kubeconfig that runs kubelogin to authenticate and contains no secret."""
    arguments = ["get-token", "--server-id", AKS_SERVER_ID, "--tenant-id", TENANT, "--login", "devicecode"]
    user = {"apiVersion": "client.authentication.k8s.io/v1beta1", "command": "kubelogin", "args": arguments}
    kubeconfig = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": {"server": f"https://{host}:443"}}],
        "users": [{"name": f"clusterUser_{name}", "user": {"exec": user}}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": f"clusterUser_{name}"}}],
        "current-context": name,
    }
    return {"kubeconfigs": [{"name": "clusterUser", "value": b64encode(json.dumps(kubeconfig).encode()).decode()}]}


def virtual_network(args: Properties, config: Config) -> dict[str, Any]:
    return find("azure-native:network:VirtualNetwork", args["resourceGroupName"], args["virtualNetworkName"])


def route_table(args: Properties, config: Config) -> dict[str, Any]:
    return find("azure-native:network:RouteTable", args["resourceGroupName"], args["routeTableName"])


def find(token: str, group: str, name: str) -> dict[str, Any]:
    ledger = Ledger.from_environment()
    for entry in ledger.entries(token):
        _, _, _, _, entry_group, *_, entry_name = entry.identity.lower().split("/")
        if (entry_group, entry_name) == (group.lower(), name.lower()):
            return records.read(ledger, entry)
    raise ValueError(f"ResourceNotFound: {token.rpartition(':')[2]} {name} in resource group {group} does not exist")


LOOKUPS: Final[Mapping[str, Callable[[Properties, Config], Properties]]] = {
    "azure-native:authorization:getClientConfig": client,
    "azure-native:containerservice:getManagedCluster": managed_cluster,
    "azure-native:containerservice:listManagedClusterUserCredentials": credentials,
    "azure-native:network:getRouteTable": route_table,
    "azure-native:network:getVirtualNetwork": virtual_network,
}
