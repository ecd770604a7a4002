"""Whether a project on Google Cloud has what a stack needs, and what a month of it costs."""

import shutil
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from kube_ha.cli.finding import Finding, all_of, costs, fact, note, problem, room
from kube_ha.cli.gcp import existing_network, quotas
from kube_ha.cli.gcp.session import AnswerError, Google
from kube_ha.cli.refused import RefusedError
from kube_ha.components.gcp import needs
from kube_ha.components.gcp.apis import APIS, BEFORE
from kube_ha.components.gcp.managed.kubeconfig import HOW_TO_GET, PLUGIN
from kube_ha.components.gcp.managed.levers import LEVERS
from kube_ha.components.gcp.managed.pools import pools
from kube_ha.components.gcp.needs import Needs
from kube_ha.components.gcp.permissions import roles
from kube_ha.settings.stack import NAMESPACE, Settings

CONSOLE: Final = "https://console.cloud.google.com"


def findings(stack: str, settings: Settings, said: Mapping[str, str]) -> Iterator[Finding]:
    """All of them at once; without credentials still what it costs."""
    wanted, grown = needs.needs(settings), needs.needs(settings, grown=True)
    try:
        google = Google(settings.region, said)
        yield from identity(google)
        looks = {
            "billing": billing(google),
            "APIs": apis(google),
            "rights": rights(google, settings),
            "network": existing_network.findings(google, settings),
            "versions of Kubernetes": versions(google, stack, settings),
            "types of machines and quotas": machines(google, stack, settings, wanted, grown),
        }
        yield from all_of(looks, AnswerError, str)
    except RefusedError as error:
        yield problem(str(error))
    yield reached(settings)
    yield from costs(needs.month(wanted, settings.region), needs.month(grown, settings.region))


def identity(google: Google) -> Iterator[Finding]:
    """Which project, and as whom.

    Raises:
        RefusedError: there is no such project for these credentials, or it cannot be asked.
    """
    project = google.project
    try:
        found = google.ask("cloudresourcemanager", google.home)
    except AnswerError as error:
        if error.off:
            raise RefusedError(f"{error}; the program cannot do without it: {switch_on(google, BEFORE)}") from None
        raise RefusedError(
            f"project {project} is not there, or {google.who} may not see it ({error}): `gcloud projects list` shows"
            " those there are; `pulumi config set gcp:project <id>` or GOOGLE_PROJECT names another"
        ) from None
    if found.get("lifecycleState") != "ACTIVE":
        raise RefusedError(f"project {project} is being deleted: `gcloud projects undelete {project}`, or name another")
    yield fact(f"project {project} in {google.region}, as {google.who}")


def billing(google: Google) -> Iterator[Finding]:
    """Without it Google switches on no API that costs."""
    if not google.ask("cloudbilling", f"{google.home}/billingInfo").get("billingEnabled"):
        yield problem(
            f"project {google.project} has no billing account: link one at"
            f" {CONSOLE}/billing/linkedaccount?project={google.project}"
        )


def apis(google: Google) -> Iterator[Finding]:
    """The program switches on those that it needs, except for what it does that by."""
    names = [("names", f"{google.home}/services/{name}.googleapis.com") for name in (*BEFORE, *APIS)]
    found = google.ask("serviceusage", f"{google.home}/services:batchGet", params=names)["services"]
    off = [one["name"].rpartition("/")[2].partition(".")[0] for one in found if one["state"] != "ENABLED"]
    if missing := [name for name in off if name in BEFORE]:
        yield problem(f"the program switches on other APIs by these, which are off: {switch_on(google, missing)}")
    if later := [name for name in off if name in APIS]:
        yield fact(f"`up` switches on these APIs: {', '.join(later)}")


def switch_on(google: Google, names: Sequence[str]) -> str:
    """The command."""
    services = " ".join(f"{name}.googleapis.com" for name in names)
    return f"`gcloud services enable {services} --project {google.project}`"


def rights(google: Google, settings: Settings) -> Iterator[Finding]:
    """Roles that whoever deploys lacks."""
    wanted = roles(own_network=settings.network.existing is None)
    needed = sorted(permission for needed in wanted.values() for permission in needed)
    path = f"{google.home}:testIamPermissions"
    granted = google.ask("cloudresourcemanager", path, "POST", json={"permissions": needed}).get("permissions", [])
    for role, permissions in wanted.items():
        if lacking := [permission for permission in permissions if permission not in granted]:
            yield problem(
                f"{google.who} lacks {', '.join(lacking)}: somebody who owns the project grants it with `gcloud"
                f" projects add-iam-policy-binding {google.project} --role {role} --member {google.who}`"
            )


def versions(google: Google, stack: str, settings: Settings) -> Iterator[Finding]:
    """Whether the region offers the stack's in its release channel; a cluster that is there keeps an older one."""
    found = google.ask("container", f"{google.home}/locations/{google.region}/serverConfig")
    wanted, channel = settings.managed_version, LEVERS[settings.scenario].release_channel
    offer = next(one for one in found["channels"] if one["channel"] == channel)
    minors = sorted({".".join(one.split(".")[:2]) for one in offer["validVersions"]}, key=lambda one: int(one[2:]))
    if wanted and wanted not in minors and not google.clusters(stack):
        yield problem(
            f"GKE has no Kubernetes {wanted} in its channel {channel} in {google.region}; set"
            f" {NAMESPACE}:kubernetesVersion to one of {', '.join(minors)}, or leave it out"
        )
    else:
        yield fact(f"Kubernetes {wanted or offer['defaultVersion']}, of GKE's channel {channel}")


def machines(google: Google, stack: str, settings: Settings, wanted: Needs, grown: Needs) -> Iterator[Finding]:
    """Zones that lack the stack's machine types, and quotas that lack room for them."""
    kinds = sorted({machine.kind for machine in wanted.machines})
    asked = {"filter": " OR ".join(f'(name = "{kind}")' for kind in kinds)}
    offers: dict[str, set[str]] = {kind: set() for kind in kinds}
    processors = {}
    for place, one in google.everywhere("machineTypes", **asked):
        offers[one["name"]].add(place.removeprefix("zones/"))
        processors[one["name"]] = one["guestCpus"]
    for pool in pools(settings):
        if lacking := [zone for zone in pool.zones if zone not in offers[pool.machine_type]]:
            yield problem(
                f"{', '.join(lacking)} has no {pool.machine_type}; set {NAMESPACE}:{pool.setting} to a type that all"
                f" zones of the stack have, or choose other {NAMESPACE}:zones"
            )
    larger = quotas.findings(google, stack, grown, processors) if grown != wanted else ()
    yield from room(quotas.findings(google, stack, wanted, processors), larger)


def reached(settings: Settings) -> Finding:
    """How this desk will get at the API."""
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        way = f"the API will answer {ranges} ({NAMESPACE}:loadBalancer.cidrs)"
    else:
        way = "the API will answer this desk by GKE's DNS endpoint, which lets in whom IAM allows"
    if shutil.which(PLUGIN) is None:
        return note(f"{way}; kubectl gets its token from {PLUGIN}, which is not installed: {HOW_TO_GET}")
    return fact(f"{way}; kubectl comes as `gcloud auth login` knows you")
