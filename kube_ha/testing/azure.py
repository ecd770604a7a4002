"""Mocks of the Azure resources and lookups that kube-ha uses."""

import json
from base64 import b64encode
from typing import Any, Final
from uuid import NAMESPACE_URL, uuid5

from kube_ha.testing.resources import Inventory, Lookup, Properties

SUBSCRIPTION: Final = "00000000-0000-4000-8000-000000000001"
"""Default subscription ID, used if the provider sets none."""
NETWORK: Final = "azure-native:network"


def guid(text: str) -> str:
    return str(uuid5(NAMESPACE_URL, text))


def create(type_: str, name: str, inputs: Properties, provider: Properties) -> tuple[str, Properties]:
    """Return a new resource's ID, and the outputs that Azure adds."""
    _, module, kind = type_.split(":")
    name = inputs.get(f"{kind[0].lower()}{kind[1:]}Name", name)
    group = f"/subscriptions/{provider.get('subscriptionId', SUBSCRIPTION)}/resourceGroups"
    group += f"/{inputs.get('resourceGroupName', name)}"
    collection = f"{kind[0].lower()}{kind[1:]}s"
    if kind == "Subnet":
        collection = f"virtualNetworks/{inputs.get('virtualNetworkName')}/subnets"
    resource_id = (
        group if kind == "ResourceGroup" else f"{group}/providers/Microsoft.{module.title()}/{collection}/{name}"
    )
    outputs: dict[str, Any] = {"name": name, "location": inputs.get("location", provider.get("location"))}
    assigned = {"principalId": guid(resource_id)}
    match kind:
        case "UserAssignedIdentity":
            outputs |= {**assigned, "clientId": guid(name)}
        case "ManagedCluster":
            outputs |= dict.fromkeys(("fqdn", "privateFQDN"), f"{name}.azmk8s.io")
            # The input is a list of identities, but the output is a map.
            outputs["identity"] = {"type": "UserAssigned"}
            outputs["oidcIssuerProfile"] = {"issuerURL": f"https://oic.prod-aks.azure.com/{name}/"}
        case "Key":
            outputs |= dict.fromkeys(("keyUri", "keyUriWithVersion"), f"https://{name}.vault.azure.net/keys/{name}/1")
        case "BackupVault" | "DiskEncryptionSet":
            outputs["identity"] = {**inputs.get("identity", {}), **assigned}
        case "RoleAssignment":
            outputs["createdOn"] = "2020-01-01T00:00:00Z"  # An old date, so nothing waits for role propagation.
        case "StorageAccount":
            outputs["primaryEndpoints"] = {"blob": f"https://{name}.blob.core.windows.net/"}
        case "Extension":
            outputs["aksAssignedIdentity"] = assigned
    return resource_id, outputs


def client(args: Properties, provider: Properties, inventory: Inventory) -> Properties:
    identities = {key: guid(key) for key in ("clientId", "objectId", "tenantId")}
    return {**identities, "subscriptionId": provider.get("subscriptionId", SUBSCRIPTION)}


def credentials(args: Properties, provider: Properties, inventory: Inventory) -> Properties:
    name = args["resourceName"]
    kubeconfig = {
        "clusters": [{"name": name, "cluster": {"server": f"https://{name}.azmk8s.io:443"}}],
        "users": [{"name": name, "user": {"exec": {"command": "kubelogin", "args": ["--server-id", guid("aks")]}}}],
    }
    return {"kubeconfigs": [{"name": "clusterUser", "value": b64encode(json.dumps(kubeconfig).encode()).decode()}]}


def virtual_network(args: Properties, provider: Properties, inventory: Inventory) -> Properties:
    network = inventory.find(f"{NETWORK}:VirtualNetwork", id_ends=f"/{args['virtualNetworkName']}")
    subnets = [subnet for subnet in inventory.of_type(f"{NETWORK}:Subnet") if subnet.id.startswith(f"{network.id}/")]
    subnet_outputs = [{**subnet.outputs, "id": subnet.id, "name": subnet.id.rpartition("/")[2]} for subnet in subnets]
    return {"subnets": subnet_outputs, **network.outputs, "id": network.id, "name": args["virtualNetworkName"]}


def route_table(args: Properties, provider: Properties, inventory: Inventory) -> Properties:
    return inventory.find(f"{NETWORK}:RouteTable", id_ends=f"/{args['routeTableName']}").outputs


LOOKUPS: Final[dict[str, Lookup]] = {
    "azure-native:authorization:getClientConfig": client,
    "azure-native:containerservice:listManagedClusterUserCredentials": credentials,
    f"{NETWORK}:getRouteTable": route_table,
    f"{NETWORK}:getVirtualNetwork": virtual_network,
}
