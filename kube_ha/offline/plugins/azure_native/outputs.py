"""The outputs that Azure adds to a resource's inputs, in the format of pulumi-azure-native."""

from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any, Final
from uuid import NAMESPACE_URL, uuid5

from kube_ha.offline.plugins.stand_in import Properties

TENANT: Final = "72f988bf-0000-4000-8000-000000000001"
SYSTEM_ASSIGNED: Final = "SystemAssigned"


def common(identity: str, given: Properties) -> dict[str, Any]:
    outputs: dict[str, Any] = {"name": identity.rsplit("/", 1)[1], "type": type_of(identity)}
    if "identity" in given:
        outputs["identity"] = identities(identity, given["identity"])
    return outputs


def type_of(identity: str) -> str:
    """Return the resource type in a resource ID, such as `Microsoft.Network/virtualNetworks/subnets`."""
    _, separator, provided = identity.rpartition("/providers/")
    if not separator:
        return "Microsoft.Resources/resourceGroups"
    namespace, *rest = provided.split("/")
    return "/".join([namespace, *rest[::2]])


def unique(*parts: str) -> str:
    """Return a UUID that is always the same for the same parts, for use as an Entra ID object ID."""
    return str(uuid5(NAMESPACE_URL, "|".join(parts).lower()))


def identities(identity: str, given: Mapping[str, Any]) -> dict[str, Any]:
    outputs: dict[str, Any] = {"type": given.get("type")}
    if SYSTEM_ASSIGNED in str(given.get("type")):
        outputs |= {"principalId": unique(identity, "principal"), "tenantId": TENANT}
    identity_ids = given.get("userAssignedIdentities")
    if identity_ids:
        outputs["userAssignedIdentities"] = {identity_id: user_assigned(identity_id) for identity_id in identity_ids}
    return outputs


def user_assigned(identity: str) -> dict[str, Any]:
    return {"principalId": unique(identity, "principal"), "clientId": unique(identity, "client")}


def cluster(identity: str, given: Properties) -> dict[str, Any]:
    """Return an AKS cluster's outputs. A private cluster has no public FQDN."""
    host = f"{given['dnsPrefix']}-{sha256(identity.encode()).hexdigest()[:8]}"
    region = given["location"]
    private = given.get("apiServerAccessProfile", {}).get("enablePrivateCluster")
    address = (
        {"privateFQDN": f"{host}.{unique(identity)}.privatelink.{region}.azmk8s.io"}
        if private
        else {"fqdn": f"{host}.hcp.{region}.azmk8s.io"}
    )
    return {
        **address,
        "currentKubernetesVersion": f"{given.get('kubernetesVersion', '1.34')}.0",
        "oidcIssuerProfile": {
            **given.get("oidcIssuerProfile", {}),
            "issuerURL": f"https://{region}.oic.prod-aks.azure.com/{TENANT}/{unique(identity, 'issuer')}/",
        },
        "powerState": {"code": "Running"},
        "provisioningState": "Succeeded",
    }


def key(identity: str, given: Properties) -> dict[str, Any]:
    address = f"https://{given['vaultName']}.vault.azure.net/keys/{given['keyName']}"
    version = sha256(identity.encode()).hexdigest()[:32]
    return {"keyUri": address, "keyUriWithVersion": f"{address}/{version}"}


def extension(identity: str, given: Properties) -> dict[str, Any]:
    assigned = {"principalId": unique(identity, "principal"), "tenantId": TENANT, "type": "UserAssigned"}
    return {"aksAssignedIdentity": assigned, "provisioningState": "Succeeded"}


def storage_account(identity: str, given: Properties) -> dict[str, Any]:
    name = identity.rsplit("/", 1)[1]
    services = ("blob", "dfs", "file", "queue", "table", "web")
    return {"primaryEndpoints": {service: f"https://{name}.{service}.core.windows.net/" for service in services}}


Outputs = Callable[[str, Properties], Mapping[str, Any]]

OWN: Final[Mapping[str, Outputs]] = {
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
