"""The outputs that Azure adds to a resource's inputs, in the format of pulumi-azure-native."""

from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any, Final
from uuid import NAMESPACE_URL, uuid5

from kube_ha.offline.plugins.mock_provider import Properties

TENANT: Final = "72f988bf-0000-4000-8000-000000000001"
SYSTEM_ASSIGNED: Final = "SystemAssigned"


def reported_id(path: str) -> str:
    """Return the ID that Azure reports for a request's path. AKS and resource groups each change its spelling."""
    if path.rpartition("/providers/")[2].startswith("Microsoft.ContainerService/"):
        return path.replace("/resourceGroups/", "/resourcegroups/")
    return path if "/providers/" in path else path.replace("/resourcegroups/", "/resourceGroups/")


def common(resource_id: str, inputs: Properties) -> dict[str, Any]:
    outputs: dict[str, Any] = {"name": resource_id.rsplit("/", 1)[1], "type": type_of(resource_id)}
    if "location" in inputs:
        outputs["location"] = inputs["location"].lower().replace(" ", "")
    if "identity" in inputs:
        outputs["identity"] = identities(resource_id, inputs["identity"])
    return outputs


def type_of(resource_id: str) -> str:
    """Return the resource type in a resource ID, such as `Microsoft.Network/virtualNetworks/subnets`."""
    _, separator, provided = resource_id.rpartition("/providers/")
    if not separator:
        return "Microsoft.Resources/resourceGroups"
    namespace, *rest = provided.split("/")
    return "/".join([namespace, *rest[::2]])


def stable_uuid(*parts: str) -> str:
    return str(uuid5(NAMESPACE_URL, "|".join(parts).lower()))


def identities(resource_id: str, inputs: Mapping[str, Any]) -> dict[str, Any]:
    outputs: dict[str, Any] = {"type": inputs.get("type")}
    if SYSTEM_ASSIGNED in str(inputs.get("type")):
        outputs |= {"principalId": stable_uuid(resource_id, "principal"), "tenantId": TENANT}
    identity_ids = inputs.get("userAssignedIdentities")
    if identity_ids:
        outputs["userAssignedIdentities"] = {identity_id: user_assigned(identity_id) for identity_id in identity_ids}
    return outputs


def user_assigned(resource_id: str) -> dict[str, Any]:
    return {"principalId": stable_uuid(resource_id, "principal"), "clientId": stable_uuid(resource_id, "client")}


def cluster(resource_id: str, inputs: Properties) -> dict[str, Any]:
    host = f"{inputs['dnsPrefix']}-{sha256(resource_id.encode()).hexdigest()[:8]}"
    region = inputs["location"]
    private = inputs.get("apiServerAccessProfile", {}).get("enablePrivateCluster")
    address = (
        {"privateFQDN": f"{host}.{stable_uuid(resource_id)}.privatelink.{region}.azmk8s.io"}
        if private
        else {"fqdn": f"{host}.hcp.{region}.azmk8s.io"}
    )
    return {
        **address,
        "currentKubernetesVersion": f"{inputs['kubernetesVersion']}.0",
        "oidcIssuerProfile": {
            **inputs.get("oidcIssuerProfile", {}),
            "issuerURL": f"https://{region}.oic.prod-aks.azure.com/{TENANT}/{stable_uuid(resource_id, 'issuer')}/",
        },
        "type": "Microsoft.ContainerService/ManagedClusters",
    }


def key(resource_id: str, inputs: Properties) -> dict[str, Any]:
    address = f"https://{inputs['vaultName']}.vault.azure.net/keys/{inputs['keyName']}"
    version = sha256(resource_id.encode()).hexdigest()[:32]
    return {"keyUri": address, "keyUriWithVersion": f"{address}/{version}"}


def extension(resource_id: str, inputs: Properties) -> dict[str, Any]:
    assigned = {"principalId": stable_uuid(resource_id, "principal"), "tenantId": TENANT, "type": "UserAssigned"}
    return {"aksAssignedIdentity": assigned, "provisioningState": "Succeeded"}


def storage_account(resource_id: str, inputs: Properties) -> dict[str, Any]:
    name = resource_id.rsplit("/", 1)[1]
    services = ("blob", "dfs", "file", "queue", "table", "web")
    return {"primaryEndpoints": {service: f"https://{name}.{service}.core.windows.net/" for service in services}}


Outputs = Callable[[str, Properties], Mapping[str, Any]]

TYPE_OUTPUTS: Final[Mapping[str, Outputs]] = {
    # The date is far in the past, so the program does not wait for the assignment to propagate.
    "authorization:RoleAssignment": lambda resource_id, inputs: {"createdOn": "2020-01-01T00:00:00.1234567Z"},
    "containerservice:ManagedCluster": cluster,
    "keyvault:Key": key,
    "kubernetesconfiguration:Extension": extension,
    "managedidentity:UserAssignedIdentity": lambda resource_id, inputs: {
        **user_assigned(resource_id),
        "tenantId": TENANT,
    },
    "storage:StorageAccount": storage_account,
}
"""Functions that return each type's outputs in addition to the common outputs."""
