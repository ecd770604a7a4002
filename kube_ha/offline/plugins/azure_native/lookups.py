"""Functions of pulumi-azure-native that the stand-in answers."""

import json
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, Final

from kube_ha.offline.plugins.azure_native.outputs import TENANT, unique
from kube_ha.offline.plugins.ledger import Ledger
from kube_ha.offline.plugins.published import Config
from kube_ha.offline.plugins.stand_in import Properties

SUBSCRIPTION: Final = "00000000-0000-4000-8000-000000000002"
AKS: Final = "6dae42f8-4368-4678-94ff-3960e28e3630"
"""The application that tokens for AKS are made for, in every tenant."""
CLUSTER: Final = "azure-native:containerservice:ManagedCluster"


def client(given: Properties, config: Config) -> dict[str, Any]:
    return {
        "clientId": unique("client"),
        "objectId": unique("object"),
        "subscriptionId": config.get("subscriptionId", SUBSCRIPTION),
        "tenantId": TENANT,
    }


def credentials(given: Properties, config: Config) -> dict[str, Any]:
    """A kubeconfig as AKS gives it to a user of a cluster with Entra ID.

    Raises:
        ValueError: there is no such cluster.
    """
    name = given["resourceName"]
    found = [one.state for one in Ledger.here().entries(CLUSTER) if one.identity.endswith(f"/{name}")]
    if not found:
        raise ValueError(f"managed cluster {name} does not exist")
    return kubeconfigs(name, found[0].get("privateFQDN") or found[0]["fqdn"])


def kubeconfigs(name: str, host: str) -> dict[str, Any]:
    """With whom to ask, and no secret."""
    arguments = ["get-token", "--server-id", AKS, "--tenant-id", TENANT, "--login", "devicecode"]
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


def virtual_network(given: Properties, config: Config) -> dict[str, Any]:
    """One that is there already, with its subnets.

    Raises:
        ValueError: there is no such network.
    """
    found = there("VirtualNetwork", given["resourceGroupName"], given["virtualNetworkName"])
    subnets = [
        {"id": one.identity, "name": one.identity.rpartition("/")[2], **one.state}
        for one in Ledger.here().entries("azure-native:network:Subnet")
        if one.identity.lower().startswith(f"{found['id'].lower()}/")
    ]
    return {**found, "subnets": subnets}


def route_table(given: Properties, config: Config) -> dict[str, Any]:
    return there("RouteTable", given["resourceGroupName"], given["routeTableName"])


def there(kind: str, group: str, name: str) -> dict[str, Any]:
    """Something of a network's, by its name.

    Raises:
        ValueError: it is not there.
    """
    wanted = f"/resourcegroups/{group}/providers/microsoft.network/{kind}s/{name}".lower()
    for one in Ledger.here().entries(f"azure-native:network:{kind}"):
        if one.identity.lower().endswith(wanted):
            return {**one.state, "id": one.identity, "name": name}
    raise ValueError(f"ResourceNotFound: {kind} {name} in resource group {group} does not exist")


LOOKUPS: Final[Mapping[str, Callable[[Properties, Config], Properties]]] = {
    "azure-native:authorization:getClientConfig": client,
    "azure-native:containerservice:listManagedClusterUserCredentials": credentials,
    "azure-native:network:getRouteTable": route_table,
    "azure-native:network:getVirtualNetwork": virtual_network,
}
