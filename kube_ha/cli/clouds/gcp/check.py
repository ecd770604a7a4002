"""Checks whether a Google Cloud project can run a stack, and estimates the monthly cost."""

import shutil
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from kube_ha.cli.clouds.gcp import existing_network, quotas
from kube_ha.components.gcp import needs
from kube_ha.components.gcp.apis import APIS, PREREQUISITE_APIS
from kube_ha.components.gcp.managed.availability_settings import release_channel
from kube_ha.components.gcp.managed.kubeconfig import INSTALL_HINT, PLUGIN
from kube_ha.components.gcp.managed.pools import pools
from kube_ha.components.gcp.needs import Requirements
from kube_ha.components.gcp.permissions import roles
from kube_ha.operations.base.finding import Finding, capacity_findings, cost_findings, fact, note, problem, run_checks
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.gcp.session import ApiError, Google
from kube_ha.settings.stack import NAMESPACE, Settings

CONSOLE: Final = "https://console.cloud.google.com"


def findings(stack: str, settings: Settings, provider: Mapping[str, str]) -> Iterator[Finding]:
    """Check the project and yield the results, then a cost estimate. The estimate needs no credentials."""
    required, grown = needs.requirements(settings), needs.requirements(settings, at_max_size=True)
    try:
        google = Google(settings.region, provider)
        yield from check_project(google)
        checks = {
            "billing": check_billing(google),
            "APIs": check_apis(google),
            "rights": check_permissions(google, settings),
            "network": existing_network.findings(google, settings),
            "Kubernetes versions": check_version(google, stack, settings),
            "machine types and quotas": check_machines(google, stack, settings, required, grown),
        }
        yield from run_checks(checks, ApiError, str)
    except RefusedError as error:
        yield problem(str(error))
    yield describe_api_access(settings)
    yield from cost_findings(needs.monthly_cost(required, settings.region), needs.monthly_cost(grown, settings.region))


def check_project(google: Google) -> Iterator[Finding]:
    """Yield a line that names the Google Cloud project and the logged-in principal.

    Raises:
        RefusedError: The project is inaccessible or is being deleted.
    """
    project = google.project
    try:
        response = google.request("cloudresourcemanager", google.project_path)
    except ApiError as error:
        if error.is_api_disabled:
            raise RefusedError(
                f"{error}. kube-ha needs this Google Cloud API. Enable it with"
                f" {enable_command(google, PREREQUISITE_APIS)}"
            ) from None
        raise RefusedError(
            f"project {project} does not exist, or {google.principal} has no access to it ({error}). Run"
            " `gcloud projects list` to see your projects. Select one with `pulumi config set gcp:project"
            " <id>`, or set GOOGLE_PROJECT"
        ) from None
    if response.get("lifecycleState") != "ACTIVE":
        raise RefusedError(
            f"project {project} is being deleted. Run `gcloud projects undelete {project}`, or choose another project"
        )
    yield fact(f"using Google Cloud project {project} in {google.region}, logged in as {google.principal}")


def check_billing(google: Google) -> Iterator[Finding]:
    if not google.request("cloudbilling", f"{google.project_path}/billingInfo").get("billingEnabled"):
        yield problem(
            f"project {google.project} has no billing account. Link one at"
            f" {CONSOLE}/billing/linkedaccount?project={google.project}"
        )


def check_apis(google: Google) -> Iterator[Finding]:
    """Report the required Google Cloud APIs that are disabled.

    The user must enable the APIs in `PREREQUISITE_APIS`. The Pulumi program then enables all other APIs.
    """
    names = [("names", f"{google.project_path}/services/{name}.googleapis.com") for name in (*PREREQUISITE_APIS, *APIS)]
    response = google.request("serviceusage", f"{google.project_path}/services:batchGet", params=names)["services"]
    disabled = [entry["name"].rpartition("/")[2].partition(".")[0] for entry in response if entry["state"] != "ENABLED"]
    if missing := [name for name in disabled if name in PREREQUISITE_APIS]:
        yield problem(
            "some required Google Cloud APIs are disabled, and kube-ha cannot enable them itself. Run"
            f" {enable_command(google, missing)}"
        )
    if later := [name for name in disabled if name in APIS]:
        yield fact(f"the update will enable these APIs: {', '.join(later)}")


def enable_command(google: Google, names: Sequence[str]) -> str:
    services = " ".join(f"{name}.googleapis.com" for name in names)
    return f"`gcloud services enable {services} --project {google.project}`"


def check_permissions(google: Google, settings: Settings) -> Iterator[Finding]:
    required = roles(
        own_network=settings.network.existing is None,
        creates_account=not settings.identities.workers,
        grants_roles=bool(settings.administrators or settings.access),
    )
    needed = sorted(permission for needed in required.values() for permission in needed)
    path = f"{google.project_path}:testIamPermissions"
    granted = google.request("cloudresourcemanager", path, "POST", json={"permissions": needed}).get("permissions", [])
    for role, permissions in required.items():
        if lacking := [permission for permission in permissions if permission not in granted]:
            yield problem(
                f"{google.principal} lacks these IAM permissions: {', '.join(lacking)}. Ask a project owner"
                f" to run `gcloud projects add-iam-policy-binding {google.project} --role {role} --member"
                f" {google.principal}`"
            )


def check_version(google: Google, stack: str, settings: Settings) -> Iterator[Finding]:
    """Check that the GKE release channel offers the stack's Kubernetes version.

    An existing cluster passes even if its version is no longer offered.
    """
    response = google.request("container", f"{google.project_path}/locations/{google.region}/serverConfig")
    required, channel = settings.managed_version, release_channel(settings)
    offer = next(entry for entry in response["channels"] if entry["channel"] == channel)
    minors = sorted(
        {".".join(entry.split(".")[:2]) for entry in offer["validVersions"]}, key=lambda entry: int(entry[2:])
    )
    if required and required not in minors and not google.clusters(stack):
        yield problem(
            f"GKE does not offer Kubernetes {required} in the {channel} channel in {google.region}. Set"
            f" {NAMESPACE}:kubernetesVersion to one of {', '.join(minors)}, or remove the setting"
        )
    else:
        yield fact(
            f"the cluster will use Kubernetes {required or offer['defaultVersion']} from GKE's {channel} channel"
        )


def check_machines(
    google: Google, stack: str, settings: Settings, required: Requirements, grown: Requirements
) -> Iterator[Finding]:
    kinds = sorted({machine.kind for machine in required.machines})
    query = {"filter": " OR ".join(f'(name = "{kind}")' for kind in kinds)}
    offers: dict[str, set[str]] = {kind: set() for kind in kinds}
    vcpus = {}
    for place, entry in google.list_aggregated("machineTypes", **query):
        offers[entry["name"]].add(place.removeprefix("zones/"))
        vcpus[entry["name"]] = entry["guestCpus"]
    for pool in pools(settings):
        if lacking := [zone for zone in pool.zones if zone not in offers[pool.machine_type]]:
            yield problem(
                f"machine type {pool.machine_type} is not available in {', '.join(lacking)}. Set"
                f" {NAMESPACE}:{pool.setting} to a type that all of the stack's zones offer, or change"
                f" {NAMESPACE}:zones"
            )
    larger = quotas.findings(google, stack, grown, vcpus) if grown != required else ()
    yield from capacity_findings(quotas.findings(google, stack, required, vcpus), larger)


def describe_api_access(settings: Settings) -> Finding:
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        message = f"the API will accept connections from {ranges} (set in {NAMESPACE}:loadBalancer.cidrs)"
    else:
        message = "the API will be reachable through GKE's DNS endpoint, and IAM will control who may connect"
    if shutil.which(PLUGIN) is None:
        return note(f"{message}. kubectl needs {PLUGIN}, which is not installed. Install it with {INSTALL_HINT}")
    return fact(f"{message}. kubectl uses your identity from `gcloud auth login`")
