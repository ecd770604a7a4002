"""Checks whether an Azure subscription can run a stack, and estimates the monthly cost."""

import shutil
from collections.abc import Iterator, Mapping
from typing import Final

from azure.core.exceptions import HttpResponseError

from kube_ha.cli.clouds.azure import availability, existing_network
from kube_ha.components.azure import needs
from kube_ha.components.azure.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.operations.base.finding import Finding, cost_findings, fact, note, problem, run_checks
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure.session import Azure, error_code, explain_errors
from kube_ha.settings.stack import NAMESPACE, Settings

ASSIGN_ROLES_ACTION: Final = "Microsoft.Authorization/roleAssignments/write"
"""The permission to assign roles, which the `Contributor` role lacks."""


def findings(stack: str, settings: Settings, provider: Mapping[str, str]) -> Iterator[Finding]:
    """Check the subscription and yield the results, then a cost estimate. The estimate needs no credentials."""
    required, grown = needs.requirements(settings), needs.requirements(settings, at_max_size=True)
    balanced = True
    try:
        azure = Azure(settings.region, provider)
        with explain_errors():
            name = azure.get("", "2022-12-01")["displayName"]
        yield fact(
            f"using Azure subscription {name} ({azure.subscription}) in {settings.region}, logged in as"
            f" {azure.principal}"
        )
        look_up = existing_network.network_lookup(azure, settings)
        checks = {
            "roles": check_role_assignment(azure),
            "resource providers": check_resource_providers(azure, settings),
            "Kubernetes versions": availability.check_version(azure, settings.managed_version),
            "network": existing_network.findings(azure, settings, look_up),
            "VM sizes and quotas": availability.check_machines(azure, stack, required, grown),
        }
        yield from run_checks(checks, HttpResponseError, error_code)
        balanced = existing_network.uses_outbound_balancer(settings, look_up)
    except RefusedError as error:
        yield problem(str(error))
    yield describe_api_access(stack, settings)
    yield from cost_findings(
        *(needs.monthly_cost(demand, settings.region, has_load_balancer=balanced) for demand in (required, grown))
    )


def check_role_assignment(azure: Azure) -> Iterator[Finding]:
    """Report if the caller cannot assign roles. The stack assigns roles to its managed identities."""
    if azure.is_allowed(ASSIGN_ROLES_ACTION):
        return
    yield problem(
        f"{azure.principal} is not allowed to assign roles in the subscription. Ask an owner to run `az role"
        " assignment create --role 'Role Based Access Control Administrator' --scope"
        f" /subscriptions/{azure.subscription} --assignee …`"
    )


def check_resource_providers(azure: Azure, settings: Settings) -> Iterator[Finding]:
    """Report unregistered resource providers. Pulumi registers them on first use, but can time out while waiting."""
    required = needs.namespaces(AVAILABILITY_SETTINGS[settings.scenario])
    ready = {
        entry["namespace"].lower()
        for entry in azure.list_all("/providers", "2021-04-01")
        if entry["registrationState"] == "Registered"
    }
    if missing := [name for name in required if name.lower() not in ready]:
        commands = " && ".join(f"az provider register --wait --namespace {name}" for name in missing)
        yield note(
            "some Azure resource providers are not registered in this subscription. Pulumi registers them"
            f" during the update, but may time out. To register them now, run `{commands}`"
        )


def describe_api_access(stack: str, settings: Settings) -> Finding:
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        public_message = (
            f"the API will accept connections from {ranges} (set in {NAMESPACE}:loadBalancer.cidrs). To log"
            " in, kubectl needs the kubelogin plugin"
        )
        return (
            fact(public_message)
            if shutil.which("kubelogin")
            else note(f"{public_message}. Install kubelogin with `az aks install-cli`")
        )
    private_message = (
        f"the API will be private. `kube-ha connect --stack {stack}` shows how to run kubectl through Azure"
    )
    if shutil.which("az"):
        return fact(private_message)
    return note(
        f"{private_message}. That command needs the Azure CLI. Install it from"
        " https://learn.microsoft.com/cli/azure/install-azure-cli"
    )
