"""Whether a stack can live in the network that it names, and GKE and whoever deploys may use it."""

from collections.abc import Iterator, Mapping
from typing import Final

from kube_ha.cli.finding import Finding, note, problem
from kube_ha.cli.gcp.session import AnswerError, Google
from kube_ha.components.gcp.vpc_network import KEY, host, lacking, subnetworks
from kube_ha.settings.existing_network import NODES
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings

GONE: Final = 404
USING: Final = "compute.subnetworks.use"
USER: Final = "roles/compute.networkUser"

TAKEN: Final[Mapping[str, frozenset[str]]] = {
    "podRange": frozenset({"IN_USE_SERVICE", "IN_USE_MANAGED_POD"}),
    "serviceRange": frozenset({"IN_USE_SHAREABLE_POD", "IN_USE_MANAGED_POD"}),
}
"""GKE's states of a secondary range that cannot be one for pods, or for Services, of another cluster."""


def findings(google: Google, settings: Settings) -> Iterator[Finding]:
    """Nothing where the stack makes its own. Raises `AnswerError`."""
    named = settings.network.existing
    if named is None:
        return
    names = subnetworks(settings, named)
    found = {}
    for use, name in names.items():
        try:
            found[use] = google.ask("compute", name)
        except AnswerError as error:
            if error.status != GONE:
                raise
            yield problem(f"{KEY}.privateSubnets.{use}: there is no {name}")
    if found.keys() != names.keys():
        return
    yield from map(problem, lacking(settings, named, found))
    for name in names.values():
        asked = {"permissions": [USING]}
        if USING not in google.ask("compute", f"{name}/testIamPermissions", "POST", json=asked).get("permissions", []):
            yield problem(f"{google.who} lacks {USING}: {grant(name, google.who)}")
    yield from usable(google, named, names[NODES])
    yield from way_out(google, named, names[NODES])


def grant(subnetwork: str, member: str) -> str:
    """The command that lets somebody use a subnetwork."""
    _, project, _, region, _, name = subnetwork.split("/")
    return (
        f"somebody who owns {project} runs `gcloud compute networks subnets add-iam-policy-binding {name} --project"
        f" {project} --region {region} --role {USER} --member {member}`"
    )


def usable(google: Google, named: ExistingNetworkSettings, nodes: str) -> Iterator[Finding]:
    """Whether GKE would make a cluster there, by its own list of where it does."""
    project = host(named.vpc)
    shared = project != google.project
    path = f"{google.home}/aggregated/usableSubnetworks"
    pages = google.pages("container", path, filter=f"networkProjectId={project}")
    try:
        found = next((one for page in pages for one in page.get("subnetworks", []) if one["subnetwork"] == nodes), None)
    except AnswerError as error:
        if not (error.off and shared):
            raise
        yield problem(
            f"{project} can only let GKE in once its API is on here: `gcloud services enable container.googleapis.com"
            f" --project {google.project}`, then `make check` again"
        )
        return
    if found is None:
        number = google.ask("cloudresourcemanager", google.home)["projectNumber"]
        agent = f"serviceAccount:service-{number}@container-engine-robot.iam.gserviceaccount.com"
        yield problem(
            f"GKE may not use {nodes}: {grant(nodes, agent)}, the same for"
            f" serviceAccount:{number}@cloudservices.gserviceaccount.com, and `gcloud projects add-iam-policy-binding"
            f" {project} --role roles/container.hostServiceAgentUser --member {agent}`"
        )
        return
    states = {one["rangeName"]: one.get("status") for one in found.get("secondaryIpRanges", [])}
    for key, name in {"podRange": named.pod_range, "serviceRange": named.service_range}.items():
        if states.get(name) in TAKEN[key]:
            yield problem(f"{KEY}.{key}: {name} is taken by another cluster ({states[name]}); name another range")


def way_out(google: Google, named: ExistingNetworkSettings, nodes: str) -> Iterator[Finding]:
    """Whether nodes, which have no public address, get out by Cloud NAT. A firewall of the team's may do as well."""
    region = nodes.rpartition("/subnetworks/")[0]
    for router in google.ask("compute", f"{region}/routers").get("items", []):
        if router["network"].endswith(f"/{named.vpc}"):
            for gateway in router.get("nats", []):
                listed = [one["name"] for one in gateway.get("subnetworks", [])]
                if not listed or any(one.endswith(f"/{nodes}") for one in listed):
                    return
    yield note(
        f"no Cloud NAT serves {nodes}: unless a route leads out another way, pods reach only Google's APIs, and images"
        " come only from Artifact Registry"
    )
