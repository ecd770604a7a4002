"""Checks that an existing VPC suits the stack, and that both GKE and the caller may use it."""

from collections.abc import Iterator, Mapping
from typing import Final

from kube_ha.components.gcp.vpc_network import KEY, find_problems, host_project, subnetworks
from kube_ha.operations.base.finding import Finding, note, problem
from kube_ha.operations.clouds.gcp.session import ApiError, Google
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.rules.existing_network import NODES
from kube_ha.settings.stack import Settings

NOT_FOUND: Final = 404
USE_PERMISSION: Final = "compute.subnetworks.use"
NETWORK_USER_ROLE: Final = "roles/compute.networkUser"

TAKEN: Final[Mapping[str, frozenset[str]]] = {
    "podRange": frozenset({"IN_USE_SERVICE", "IN_USE_MANAGED_POD"}),
    "serviceRange": frozenset({"IN_USE_SHAREABLE_POD", "IN_USE_MANAGED_POD"}),
}
"""Maps the settings `podRange` and `serviceRange` to the GKE statuses of an unusable IP range.

Each status means that another cluster already uses the secondary IP range.
"""


def findings(google: Google, settings: Settings) -> Iterator[Finding]:
    existing = settings.network.existing
    if existing is None:
        return
    names = subnetworks(settings, existing)
    subnets = {}
    for use, name in names.items():
        try:
            subnets[use] = google.request("compute", name)
        except ApiError as error:
            if error.status != NOT_FOUND:
                raise
            yield problem(f"{KEY}.privateSubnets.{use}: {name} not found")
    if subnets.keys() != names.keys():
        return
    yield from map(problem, find_problems(settings, existing, subnets))
    for name in names.values():
        request = {"permissions": [USE_PERMISSION]}
        if USE_PERMISSION not in google.request("compute", f"{name}/testIamPermissions", "POST", json=request).get(
            "permissions", []
        ):
            yield problem(
                f"{google.principal} lacks the permission {USE_PERMISSION}."
                f" {grant_instructions(name, google.principal)}"
            )
    yield from check_usable_by_gke(google, existing, names[NODES])
    yield from check_cloud_nat(google, existing, names[NODES])


def grant_instructions(subnetwork: str, member: str) -> str:
    _, project, _, region, _, name = subnetwork.split("/")
    return (
        f"Ask an owner of {project} to run `gcloud compute networks subnets add-iam-policy-binding {name}"
        f" --project {project} --region {region} --role {NETWORK_USER_ROLE} --member {member}`"
    )


def check_usable_by_gke(google: Google, existing: ExistingNetworkSettings, node_subnetwork: str) -> Iterator[Finding]:
    project = host_project(existing.vpc)
    shared = project != google.project
    path = f"{google.project_path}/aggregated/usableSubnetworks"
    pages = google.pages("container", path, filter=f"networkProjectId={project}")
    try:
        subnet = next(
            (
                entry
                for page in pages
                for entry in page.get("subnetworks", [])
                if entry["subnetwork"] == node_subnetwork
            ),
            None,
        )
    except ApiError as error:
        if not (error.is_api_disabled and shared):
            raise
        yield problem(
            f"cannot check GKE's access to the Shared VPC in project {project}, because the GKE API is"
            f" disabled in project {google.project}. Run `gcloud services enable container.googleapis.com"
            f" --project {google.project}`, then run `kube-ha check` again"
        )
        return
    if subnet is None:
        number = google.request("cloudresourcemanager", google.project_path)["projectNumber"]
        agent = f"serviceAccount:service-{number}@container-engine-robot.iam.gserviceaccount.com"
        yield problem(
            f"GKE is not allowed to use the subnetwork {node_subnetwork}. Three role grants are needed. (1)"
            f" {grant_instructions(node_subnetwork, agent)}. (2) Ask the owner to repeat that command with"
            f" `--member serviceAccount:{number}@cloudservices.gserviceaccount.com`. (3) Ask the owner to run"
            f" `gcloud projects add-iam-policy-binding {project} --role roles/container.hostServiceAgentUser"
            f" --member {agent}`"
        )
        return
    states = {entry["rangeName"]: entry.get("status") for entry in subnet.get("secondaryIpRanges", [])}
    for key, name in {"podRange": existing.pod_range, "serviceRange": existing.service_range}.items():
        if states.get(name) in TAKEN[key]:
            yield problem(
                f"{KEY}.{key}: the secondary range '{name}' is in use by another cluster (status {states[name]})."
                " Choose another range"
            )


def check_cloud_nat(google: Google, existing: ExistingNetworkSettings, node_subnetwork: str) -> Iterator[Finding]:
    """Warn if the nodes' subnetwork has no Cloud NAT. Nodes have no public address, so they usually need NAT.

    This is not an error, because the network may reach the internet in another way, such as through a firewall.
    """
    region = node_subnetwork.rpartition("/subnetworks/")[0]
    for router in google.request("compute", f"{region}/routers").get("items", []):
        if router["network"].endswith(f"/{existing.vpc}"):
            for gateway in router.get("nats", []):
                listed = [entry["name"] for entry in gateway.get("subnetworks", [])]
                if not listed or any(entry.endswith(f"/{node_subnetwork}") for entry in listed):
                    return
    yield note(
        f"subnetwork {node_subnetwork} has no Cloud NAT. Without internet access, pods can reach only Google"
        " APIs and images in Artifact Registry. Add Cloud NAT, unless the network has another route to the"
        " internet"
    )
