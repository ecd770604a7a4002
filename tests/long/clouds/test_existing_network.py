"""The real Pulumi engine plans a cluster in an existing network."""

import json
from pathlib import Path
from typing import Any, Final

import pytest

from tests.emulation.providers.ledger import FOLDER_VARIABLE, Ledger
from tests.emulation.runs import environment
from tests.emulation.runs.gke import PROJECT
from tests.support.emulation import previewing

NETWORKS: Final = "/subscriptions/00000000-0000-4000-8000-00000000000a/resourceGroups/hub/providers/Microsoft.Network"
HUB: Final = f"{NETWORKS}/virtualNetworks/hub"
DELEGATION: Final = {"name": "aks", "serviceName": "Microsoft.ContainerService/managedClusters"}
SUBNETWORKS: Final = "projects/network-1/regions/europe-west1/subnetworks"
SHARED: Final = "projects/network-1/global/networks/shared"
RANGES: Final = {"pods": "172.21.0.0/16", "services": "172.22.0.0/20"}

EXISTING_RESOURCES: Final[dict[str, dict[str, tuple[str, dict[str, Any]]]]] = {
    "dev-aks": {
        HUB: (
            "azure-native:network:VirtualNetwork",
            {"location": "westeurope", "addressSpace": {"addressPrefixes": ["172.20.0.0/20"]}},
        ),
        f"{HUB}/subnets/aks": (
            "azure-native:network:Subnet",
            {"addressPrefix": "172.20.0.0/24", "routeTable": {"id": f"{NETWORKS}/routeTables/out"}},
        ),
        f"{HUB}/subnets/aks-api": (
            "azure-native:network:Subnet",
            {"addressPrefix": "172.20.1.0/28", "delegations": [DELEGATION]},
        ),
        f"{NETWORKS}/routeTables/out": (
            "azure-native:network:RouteTable",
            {"routes": [{"addressPrefix": "0.0.0.0/0", "nextHopType": "VirtualAppliance"}]},
        ),
    },
    "dev-gke": {
        SHARED: ("gcp:compute/network:Network", {}),
        f"{SUBNETWORKS}/gke": (
            "gcp:compute/subnetwork:Subnetwork",
            {
                "name": "gke",
                "network": SHARED,
                "ipCidrRange": "172.20.0.0/24",
                "privateIpGoogleAccess": True,
                "secondaryIpRanges": [{"rangeName": name, "ipCidrRange": block} for name, block in RANGES.items()],
            },
        ),
    },
}
"""The existing resources of each stack: type and state by resource ID."""

NETWORK_SETTINGS: Final = {
    "dev-aks": {"vpc": HUB, "privateSubnets": {"nodes": "aks", "controlPlane": "aks-api"}},
    "dev-gke": {"vpc": SHARED, "privateSubnets": {"nodes": "gke"}},
}


SUBNETS: Final = {"dev-aks": f"{HUB}/subnets/aks", "dev-gke": f"{SUBNETWORKS}/gke"}


@pytest.mark.timeout(300)
@pytest.mark.parametrize("stack", EXISTING_RESOURCES)
def test_preview_places_the_cluster_in_the_existing_network(stack: str, tmp_path: Path) -> None:
    project = previewing.project(tmp_path, stack)
    project.configure({"network": {"existing": NETWORK_SETTINGS[stack]}})
    ledger = Ledger(tmp_path / "ledger")
    for identity, (kind, state) in EXISTING_RESOURCES[stack].items():
        ledger.add(identity, kind, state)
    cloud = {"GOOGLE_PROJECT": PROJECT, FOLDER_VARIABLE: str(ledger.folder)}
    result = previewing.preview(project, environment.full_environment(project.home, project.state, cloud), "--json")
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr[-3000:]
    planned = {step["newState"]["type"]: step["newState"] for step in json.loads(result.stdout)["steps"]}
    assert not planned.keys() & {kind for kind, _ in EXISTING_RESOURCES[stack].values()}
    (cluster,) = (state for kind, state in planned.items() if kind.endswith(("ManagedCluster", "cluster:Cluster")))
    assert SUBNETS[stack] in json.dumps(cluster["inputs"])
