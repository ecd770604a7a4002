"""Mock GKE resources: clusters, node pools and backup plans."""

from base64 import b64encode
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.gcp.discovery import Method
from tests.emulation.providers.gcp.kind import kind, self_link
from tests.emulation.providers.gcp.request import RequestMapping, To, by_name, only_item

IN_LOCATION: Final = "projects/{project}/locations/{location}"
ENDPOINT: Final = "10.77.16.2"
PUBLIC_ENDPOINT: Final = "203.0.113.10"
DNS_ENDPOINT: Final = "gke-1a2b3c-415104041262.europe-west1.gke.goog"


def parse_flag(value: Any) -> Any:
    """Convert Terraform's `TRUE` and `FALSE` to booleans. Other values are kept, so that validation rejects them."""
    return {"TRUE": True, "FALSE": False}.get(value, value)


def exclusion(block: Properties) -> dict[str, Any]:
    return {{"exclusionOptions": "maintenanceExclusionOptions"}.get(name, name): item for name, item in block.items()}


def accelerators(blocks: list[Properties]) -> list[dict[str, Any]]:
    names = {"type": "acceleratorType", "count": "acceleratorCount"}
    return [
        {names.get(name, name): str(item) if name == "count" else item for name, item in block.items()}
        for block in blocks
    ]


def cluster_outputs(identity: str, inputs: Properties) -> Properties:
    private = inputs.get("privateClusterConfig", {})
    is_private = bool(private.get("enablePrivateEndpoint"))
    addresses = {
        "privateEndpoint": ENDPOINT,
        "publicEndpoint": "" if is_private else PUBLIC_ENDPOINT,
        "peeringName": "",
    }
    endpoints = inputs.get("controlPlaneEndpointsConfig", {})
    ca = {"clusterCaCertificate": b64encode(b"certificate of " + identity.encode()).decode()}
    return {
        **self_link("container/v1")(identity, inputs),
        "endpoint": ENDPOINT if is_private else PUBLIC_ENDPOINT,
        "masterAuth": {**inputs.get("masterAuth", {}), **ca, "clientCertificate": "", "clientKey": ""},
        "privateClusterConfig": {**private, **addresses},
        "controlPlaneEndpointsConfig": {
            **endpoints,
            "dnsEndpointConfig": {**endpoints.get("dnsEndpointConfig", {}), "endpoint": DNS_ENDPOINT},
        },
        "masterVersion": f"{inputs.get('minMasterVersion', '1.36')}.1-gke.1000",
    }


def deletion_blocker(state: Properties) -> str:
    is_protected = state.get("deletionProtection", True)
    return "deletionProtection is true; set it to false first, or delete the cluster by hand" if is_protected else ""


KINDS: Final = {
    "gcp:container/cluster:Cluster": kind(
        RequestMapping(
            method=Method("container.v1", "projects.locations.clusters.create"),
            parameters={"parent": IN_LOCATION},
            within="cluster",
            provider_only=frozenset({"deletionProtection", "removeDefaultNodePool"}),
            mapping={
                "datapathProvider": To("networkConfig.datapathProvider"),
                "gatewayApiConfig": To("networkConfig.gatewayApiConfig"),
                "dnsConfig": To("networkConfig.dnsConfig"),
                "enableLegacyAbac": To("legacyAbac.enabled"),
                "enableShieldedNodes": To("shieldedNodes.enabled"),
                "loggingConfig.enableComponents": To("componentConfig.enableComponents"),
                "maintenancePolicy.maintenanceExclusions": To(
                    "window.maintenanceExclusions", by_name("exclusionName", exclusion)
                ),
                "maintenancePolicy.recurringWindow": To("window.recurringWindow"),
                "maintenancePolicy.recurringWindow.endTime": To("window.endTime"),
                "maintenancePolicy.recurringWindow.startTime": To("window.startTime"),
                "minMasterVersion": To("initialClusterVersion"),
                "monitoringConfig.enableComponents": To("componentConfig.enableComponents"),
                "monitoringConfig.managedPrometheus": To("managedPrometheusConfig"),
                "networkingMode": To(
                    "ipAllocationPolicy.useIpAliases", lambda mode: mode == "VPC_NATIVE" or mode, shared=True
                ),
                "nodeLocations": To("locations"),
                "nodePoolDefaults.nodeConfigDefaults.insecureKubeletReadonlyPortEnabled": To(
                    "nodeKubeletConfig.insecureKubeletReadonlyPortEnabled", parse_flag
                ),
            },
        ),
        f"{IN_LOCATION}/clusters/{{name}}",
        outputs=cluster_outputs,
        fixed="name project location network subnetwork ipAllocationPolicy networkingMode datapathProvider "
        "initialNodeCount nodeConfig",
        guarded=deletion_blocker,
    ),
    "gcp:container/nodePool:NodePool": kind(
        RequestMapping(
            method=Method("container.v1", "projects.locations.clusters.nodePools.create"),
            parameters={"parent": f"{IN_LOCATION}/clusters/{{cluster}}"},
            within="nodePool",
            mapping={
                "nodeConfig": To("config"),
                "nodeConfig.guestAccelerators": To("accelerators", accelerators),
                "nodeCount": To("initialNodeCount", shared=True),
                "nodeDrainConfigs": To("nodeDrainConfig", only_item),
                "nodeLocations": To("locations"),
            },
        ),
        f"{IN_LOCATION}/clusters/{{cluster}}/nodePools/{{name}}",
        outputs=lambda identity, inputs: {"instanceGroupUrls": [f"instanceGroupManagers/gke-{inputs['name']}-grp"]},
        fixed="name project location cluster",
        needs=f"{IN_LOCATION}/clusters/{{cluster}}",
        saved_if_rejected=True,
    ),
    "gcp:gkebackup/backupPlan:BackupPlan": kind(
        RequestMapping(
            method=Method("gkebackup.v1", "projects.locations.backupPlans.create"),
            parameters={"parent": IN_LOCATION, "backupPlanId": "{name}"},
        ),
        f"{IN_LOCATION}/backupPlans/{{name}}",
        outputs=lambda identity, inputs: {"uid": identity, "state": "READY"},
        fixed="name project location cluster",
        labelled=True,
    ),
}
