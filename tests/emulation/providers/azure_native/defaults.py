"""The values that Azure fills in if a request omits them.

Azure's models do not contain these values. They come from responses that the provider's own tests recorded
(provider/pkg/provider/testdata/recorded, the test upgrade-containerservice-agentpool).
"""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties

VERSION: Final = "1.36"
RUNNING: Final = {"powerState": {"code": "Running"}, "provisioningState": "Succeeded"}
POOL: Final = {
    **RUNNING,
    "enableAutoScaling": False,
    "enableFIPS": False,
    "enableNodePublicIP": False,
    "kubeletDiskType": "OS",
    "maxPods": 250,
    "orchestratorVersion": VERSION,
    "osDiskSizeGB": 128,
    "osDiskType": "Managed",
    "osSKU": "Ubuntu",
    "scaleDownMode": "Delete",
    "upgradeSettings": {},
}
CLUSTER: Final = {
    **RUNNING,
    "autoUpgradeProfile": {},
    "enableRBAC": True,
    "kubernetesVersion": VERSION,
    "maxAgentPools": 100,
    "networkProfile": {"ipFamilies": ["IPv4"], "loadBalancerSku": "standard", "outboundType": "loadBalancer"},
    "oidcIssuerProfile": {"enabled": False},
    "securityProfile": {},
    "servicePrincipalProfile": {"clientId": "msi"},
    "sku": {"name": "Base", "tier": "Free"},
    "storageProfile": {name: {"enabled": True} for name in ("diskCSIDriver", "fileCSIDriver", "snapshotController")},
    "supportPlan": "KubernetesOfficial",
    "workloadAutoScalerProfile": {},
}


def filled_in(token: str, inputs: Properties) -> dict[str, Any]:
    """Return the inputs with Azure's defaults, or an empty mapping for a type without recorded defaults."""
    match token:
        case "containerservice:ManagedCluster":
            return cluster(inputs)
        case "containerservice:AgentPool":
            return pool(inputs)
        case "resources:ResourceGroup":
            return {"properties": {"provisioningState": "Succeeded"}}
    return {}


def cluster(inputs: Properties) -> dict[str, Any]:
    result = merged(CLUSTER, inputs)
    network = result["networkProfile"]
    plurals = {f"{name}s": [network[name]] for name in ("podCidr", "serviceCidr") if name in network}
    pools = [pool(profile) for profile in inputs.get("agentPoolProfiles", ())]
    return {**result, "networkProfile": plurals | network, "agentPoolProfiles": pools}


def pool(inputs: Properties) -> dict[str, Any]:
    result = merged({**POOL, "count": inputs.get("minCount")}, inputs)
    # Azure omits empty lists and mappings.
    empty = {name: None for name in ("nodeTaints", "nodeLabels", "availabilityZones") if not result.get(name)}
    return result | empty


def merged(defaults: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    nested = {
        name: merged(default, values[name])
        for name, default in defaults.items()
        if isinstance(default, dict) and isinstance(values.get(name), dict)
    }
    return {**defaults, **values, **nested}
