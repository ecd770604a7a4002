"""Checks whether an Azure subscription can run a stack, and estimates the monthly cost."""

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
"""The permission to assign roles, which the `Contributor` role lacks."""


def findings(stack: str, settings: Settings, said: Mapping[str, str]) -> Iterator[Finding]:
    """Yield all findings. The cost estimate is included even without credentials."""
    required, grown = needs.needs(settings), needs.needs(settings, grown=True)
    balanced = True
    try:
        azure = Azure(settings.region, said)
        with explained():
            name = azure.get("", "2022-12-01")["displayName"]
        yield fact(f"subscription {name} ({azure.subscription}) in {settings.region}, as {azure.who}")
        look_up = existing_network.looking_up(azure, settings)
        checks = {
            "roles": granting(azure),
            "resource providers": registered(azure, settings),
            "Kubernetes versions": offers.versions(azure, settings.managed_version),
            "network": existing_network.findings(azure, settings, look_up),
            "VM sizes and quotas": offers.machines(azure, stack, required, grown),
        }
        yield from all_of(checks, HttpResponseError, refusal)
        balanced = existing_network.balanced(settings, look_up)
    except RefusedError as error:
        yield problem(str(error))
    yield reached(stack, settings)
    yield from costs(*(needs.month(demand, settings.region, balanced=balanced) for demand in (required, grown)))


def granting(azure: Azure) -> Iterator[Finding]:
    """Report if the caller cannot assign roles. The stack assigns roles to its managed identities."""
    if azure.may(GRANTING):
        return
    yield problem(
        f"{azure.who} is not allowed to assign roles in the subscription. Ask an owner to run `az role"
        " assignment create --role 'Role Based Access Control Administrator' --scope"
        f" /subscriptions/{azure.subscription} --assignee …`"
    )


def registered(azure: Azure, settings: Settings) -> Iterator[Finding]:
    """Report unregistered resource providers. Pulumi registers them on first use, but can time out while waiting."""
    required = needs.namespaces(LEVERS[settings.scenario])
    ready = {
        entry["namespace"].lower()
        for entry in azure.listed("/providers", "2021-04-01")
        if entry["registrationState"] == "Registered"
    }
    if missing := [name for name in required if name.lower() not in ready]:
        commands = " && ".join(f"az provider register --wait --namespace {name}" for name in missing)
        yield note(
            "some resource providers are not registered, and the update may time out while it registers"
            f" them. To register them now, run `{commands}`"
        )


def reached(stack: str, settings: Settings) -> Finding:
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        public_message = (
            f"the API will accept connections from {ranges} ({NAMESPACE}:loadBalancer.cidrs). kubectl needs kubelogin"
        )
        return (
            fact(public_message)
            if shutil.which("kubelogin")
            else note(f"{public_message}. Install it with `az aks install-cli`")
        )
    private_message = (
        f"the API will be private. `kube-ha connect --stack {stack}` shows how to run kubectl through Azure"
    )
    if shutil.which("az"):
        return fact(private_message)
    return note(
        f"{private_message}, which needs the Azure CLI: https://learn.microsoft.com/cli/azure/install-azure-cli"
    )
