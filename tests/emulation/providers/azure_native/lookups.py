"""Provider functions (invokes) of the mock Azure provider."""

import json
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.azure_native.outputs import TENANT, stable_uuid
from tests.emulation.providers.ledger import Ledger
from tests.emulation.providers.published import Config

SUBSCRIPTION: Final = "00000000-0000-4000-8000-000000000002"
AKS_SERVER_ID: Final = "6dae42f8-4368-4678-94ff-3960e28e3630"
"""Application ID of the AKS server in Entra ID. It is the same in every tenant."""
CLUSTER: Final = "azure-native:containerservice:ManagedCluster"


def client(args: Properties, config: Config) -> dict[str, Any]:
    return {
        "clientId": stable_uuid("client"),
        "objectId": stable_uuid("object"),
        "subscriptionId": config.get("subscriptionId", SUBSCRIPTION),
        "tenantId": TENANT,
    }


def managed_cluster(args: Properties, config: Config) -> dict[str, Any]:
    name = args["resourceName"]
    for entry in Ledger.from_environment().entries(CLUSTER):
        if entry.identity.endswith(
            f"/{args['resourceGroupName']}/providers/Microsoft.ContainerService/managedClusters/{name}"
        ):
            return entry.state
    raise ValueError(f"managed cluster {name} does not exist")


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
    network = find_network_resource("VirtualNetwork", args["resourceGroupName"], args["virtualNetworkName"])
    subnets = [
        {"id": entry.identity, "name": entry.identity.rpartition("/")[2], **entry.state}
        for entry in Ledger.from_environment().entries("azure-native:network:Subnet")
        if entry.identity.lower().startswith(f"{network['id'].lower()}/")
    ]
    return {**network, "subnets": subnets}


def route_table(args: Properties, config: Config) -> dict[str, Any]:
    return find_network_resource("RouteTable", args["resourceGroupName"], args["routeTableName"])


def find_network_resource(kind: str, group: str, name: str) -> dict[str, Any]:
    id_suffix = f"/resourcegroups/{group}/providers/microsoft.network/{kind}s/{name}".lower()
    for entry in Ledger.from_environment().entries(f"azure-native:network:{kind}"):
        if entry.identity.lower().endswith(id_suffix):
            return {**entry.state, "id": entry.identity, "name": name}
    raise ValueError(f"ResourceNotFound: {kind} {name} in resource group {group} does not exist")


LOOKUPS: Final[Mapping[str, Callable[[Properties, Config], Properties]]] = {
    "azure-native:authorization:getClientConfig": client,
    "azure-native:containerservice:getManagedCluster": managed_cluster,
    "azure-native:containerservice:listManagedClusterUserCredentials": credentials,
    "azure-native:network:getRouteTable": route_table,
    "azure-native:network:getVirtualNetwork": virtual_network,
}
