"""Mocks of the Google Cloud resources and lookups that kube-ha uses."""

from typing import Any, Final

from kube_ha.testing.resources import Inventory, Lookup, Properties

PROJECT: Final = "mock-project"
"""Default Google Cloud project ID of the mocks. The provider or the stack configuration can override it."""


def create(type_: str, name: str, inputs: Properties, provider: Properties) -> tuple[str, Properties]:
    """Return a new resource's ID, and the outputs that Google Cloud adds."""
    kind, name = type_.rpartition(":")[2], inputs.get("name", name)
    project = inputs.get("project") or provider.get("project", PROJECT)
    place = {"Network": "global", "Subnetwork": f"regions/{inputs.get('region', provider.get('region'))}"}
    resource_id = f"projects/{project}/{place.get(kind, 'locations/mock')}/{kind[0].lower()}{kind[1:]}s/{name}"
    outputs: dict[str, Any] = {"name": name, "project": project, "etag": "mock", "selfLink": resource_id}
    match kind:
        case "Account":
            email = f"{inputs.get('accountId', name)}@{project}.iam.gserviceaccount.com"
            outputs |= {"email": email, "member": f"serviceAccount:{email}"}
        case "Cluster":
            outputs |= {
                "controlPlaneEndpointsConfig": {"dnsEndpointConfig": {"endpoint": f"{name}.gke.goog"}},
                "endpoint": "192.0.2.1",
                "masterAuth": {**inputs.get("masterAuth", {}), "clusterCaCertificate": "bW9jaw=="},
            }
    return resource_id, outputs


def subnetwork(args: Properties, provider: Properties, inventory: Inventory) -> Properties:
    resource = inventory.find("gcp:compute/subnetwork:Subnetwork", id_ends=f"/{args['name']}")
    return {**resource.outputs, "name": args["name"]}


LOOKUPS: Final[dict[str, Lookup]] = {
    "gcp:compute/getSubnetwork:getSubnetwork": subnetwork,
    "gcp:organizations/getProject:getProject": lambda args, *_: {**args, "number": "123456789012"},
}
