"""Whether a subscription of Azure has what a stack takes, and what a month of it costs."""

import shutil
from collections.abc import Iterator, Mapping
from typing import Final

from azure.core.exceptions import HttpResponseError

from kube_ha.cli.azure import existing_network, offers
from kube_ha.cli.azure.session import Azure, explained, refusal
from kube_ha.cli.finding import Finding, all_of, costs, fact, note, problem
from kube_ha.cli.refused import RefusedError
from kube_ha.components.azure import needs
from kube_ha.components.azure.managed.levers import LEVERS
from kube_ha.settings.stack import NAMESPACE, Settings

GRANTING: Final = "Microsoft.Authorization/roleAssignments/write"
"""The permission that `Contributor` lacks."""


def findings(stack: str, settings: Settings, said: Mapping[str, str]) -> Iterator[Finding]:
    """All of them at once; without credentials still what it costs."""
    wanted, grown = needs.needs(settings), needs.needs(settings, grown=True)
    balanced = True
    try:
        azure = Azure(settings.region, said)
        with explained():
            name = azure.get("", "2022-12-01")["displayName"]
        yield fact(f"subscription {name} ({azure.subscription}) in {settings.region}, as {azure.who}")
        look_up = existing_network.looking_up(azure, settings)
        looks = {
            "roles": granting(azure),
            "resource providers": registered(azure, settings),
            "versions of Kubernetes": offers.versions(azure, settings.managed_version),
            "network": existing_network.findings(azure, settings, look_up),
            "types of machines and quotas": offers.machines(azure, stack, wanted, grown),
        }
        yield from all_of(looks, HttpResponseError, refusal)
        balanced = existing_network.balanced(settings, look_up)
    except RefusedError as error:
        yield problem(str(error))
    yield reached(stack, settings)
    yield from costs(*(needs.month(one, settings.region, balanced=balanced) for one in (wanted, grown)))


def granting(azure: Azure) -> Iterator[Finding]:
    """Whether whoever deploys may hand out roles, as the stack does to its identities."""
    if azure.may(GRANTING):
        return
    yield problem(
        f"{azure.who} may not hand out roles in the subscription: have its owner run `az role assignment create --role"
        f" 'Role Based Access Control Administrator' --scope /subscriptions/{azure.subscription} --assignee …`"
    )


def registered(azure: Azure, settings: Settings) -> Iterator[Finding]:
    """The provider registers what is missing when it first needs it, but does not wait as long as some take."""
    wanted = needs.namespaces(LEVERS[settings.scenario])
    ready = {
        one["namespace"].lower()
        for one in azure.listed("/providers", "2021-04-01")
        if one["registrationState"] == "Registered"
    }
    if missing := [name for name in wanted if name.lower() not in ready]:
        commands = " && ".join(f"az provider register --wait --namespace {name}" for name in missing)
        yield note(
            f"resource providers that `up` has to register first, which may take longer than it waits: `{commands}`"
        )


def reached(stack: str, settings: Settings) -> Finding:
    """How this desk will get at the API."""
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        told = f"the API will answer {ranges} ({NAMESPACE}:loadBalancer.cidrs), and kubectl takes kubelogin beside it"
        return fact(told) if shutil.which("kubelogin") else note(f"{told}: `az aks install-cli`")
    way = (
        f"the API will have private addresses only: `make connect STACK={stack}` says how Azure runs kubectl beside it"
    )
    if shutil.which("az"):
        return fact(way)
    return note(f"{way}, and takes the Azure CLI: https://learn.microsoft.com/cli/azure/install-azure-cli")
