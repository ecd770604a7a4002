"""Tests of the preflight checks of an Azure subscription."""

from typing import Any

import pytest

from kube_ha.cli.clouds.azure import check
from kube_ha.operations.base.finding import Finding, Kind
from tests.support.cli.azure.fixtures import REGION, SUBSCRIPTION, Subscription
from tests.support.cli.engines import finding_texts
from tests.support.program.stacks import settings_of, workers

FAMILY = "standardDDSv5Family"
QUOTAS = f"/providers/Microsoft.Compute/locations/{REGION}/usages"
SCALE_SETS = "/providers/Microsoft.Compute/virtualMachineScaleSets"
SKUS = "/providers/Microsoft.Compute/skus"
VERSIONS = f"/providers/Microsoft.ContainerService/locations/{REGION}/kubernetesVersions"
PERMISSIONS = "/providers/Microsoft.Authorization/permissions"
NAMESPACES = (
    *("AlertsManagement", "Compute", "ContainerService", "DataProtection", "Insights", "KeyVault"),
    *("KubernetesConfiguration", "ManagedIdentity", "Monitor", "Network", "OperationalInsights", "Storage"),
)


def sku(name: str, cores: int, *zones: str, withheld: tuple[str, ...] = ()) -> dict[str, Any]:
    restriction = {"type": "Zone", "restrictionInfo": {"zones": list(withheld)}}
    return {
        "resourceType": "virtualMachines",
        "name": name,
        "family": FAMILY,
        "locationInfo": [{"location": REGION, "zones": list(zones)}],
        "capabilities": [{"name": "vCPUs", "value": str(cores)}],
        "restrictions": [restriction] if withheld else [],
    }


def usage(name: str, words: str, used: int, limit: int) -> dict[str, Any]:
    return {"name": {"value": name, "localizedValue": words}, "currentValue": used, "limit": limit}


def version(name: str, *plans: str) -> dict[str, Any]:
    return {"version": name, "capabilities": {"supportPlan": list(plans)}}


@pytest.fixture
def roomy(subscription: Subscription, az: Any) -> Subscription:
    """Return a subscription with enough quota for `prod-aks`, and install a fake `az` that is logged in to it."""
    az()
    subscription.answers = {
        "": {"displayName": "Shop"},
        PERMISSIONS: {"value": [{"actions": ["*"], "notActions": []}]},
        "/providers": {
            "value": [{"namespace": f"microsoft.{name}", "registrationState": "Registered"} for name in NAMESPACES]
        },
        SKUS: {"value": [sku("Standard_D4ds_v5", 4, "1", "2", "3")]},
        QUOTAS: {
            "value": [usage("cores", "Total Regional vCPUs", 0, 100), usage(FAMILY, "Standard DDSv5 Family", 0, 100)]
        },
        SCALE_SETS: {"value": []},
        VERSIONS: {
            "values": [
                version("1.35", "KubernetesOfficial", "AKSLongTermSupport"),
                version("1.34", "AKSLongTermSupport"),
            ]
        },
    }
    return subscription


def run_checks(**changes: Any) -> list[Finding]:
    return list(check.findings("prod-aks", settings_of("prod-aks", **changes), {}))


def test_subscription_with_enough_quota_has_no_problems(roomy: Subscription) -> None:
    findings = run_checks(kubernetesVersion="1.35")
    assert not finding_texts(findings, Kind.PROBLEM)
    assert not finding_texts(findings, Kind.NOTE)
    facts = finding_texts(findings, Kind.FACT)
    assert facts[0] == f"using Azure subscription Shop ({SUBSCRIPTION}) in {REGION}, logged in as anna@example.com"
    assert "estimated cost: US$ 1,286 per month, based on Azure's price list of June 2026 for westeurope" in facts
    assert " 1,191.36  Standard_D4ds_v5: 6" in facts


def test_default_vcpu_quota_is_too_low_for_prod_aks(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 4, 20), usage(FAMILY, "DDSv5", 4, 44)]
    (line,) = finding_texts(run_checks(), Kind.PROBLEM)
    assert line.startswith(
        "Total Regional vCPUs in westeurope: the stack needs 24, plus 16 during an upgrade. Other resources use 4,"
        " and the quota is 20. Request a quota of at least 44 at https://"
    )


def test_quota_too_low_only_for_an_upgrade_is_a_note(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 0, 24)]
    findings = run_checks()
    assert not finding_texts(findings, Kind.PROBLEM)
    assert "24, plus 16 during an upgrade" in finding_texts(findings, Kind.NOTE)[0]


def test_machines_of_the_stack_are_not_counted_twice(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 24, 40)]
    assert "Other resources use 24" in finding_texts(run_checks(), Kind.PROBLEM)[0]
    nodes = {"location": REGION, "sku": {"name": "Standard_D4ds_v5", "capacity": 6}}
    roomy.answers[SCALE_SETS]["value"] = [{**nodes, "tags": {"kube-ha:cluster": "prod-aks"}}, {**nodes, "tags": {}}]
    assert not finding_texts(run_checks(), Kind.PROBLEM)


def test_size_missing_in_a_zone_is_reported_with_an_alternative(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"] = [
        sku("Standard_D4ds_v5", 4, "1", "2", "3", withheld=("2",)),
        sku("Standard_D4ads_v5", 4, "1", "2", "3"),
        sku("Standard_D4ds_v6", 4, "1", "2"),
        sku("Standard_D8ds_v5", 8, "1", "2", "3"),
    ]
    (line,) = finding_texts(run_checks(), Kind.PROBLEM)
    assert line.startswith(
        "Standard_D4ds_v5 is not available to this subscription in zone 2 of westeurope. Set kube-ha:nodes.type"
    )
    assert "offer, such as Standard_D4ads_v5, or change kube-ha:zones" in line


def test_worker_groups_are_checked_with_their_own_sizes_and_zones(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"].append(sku("Standard_D8ds_v5", 8, "1", "3"))
    spot_workers = workers("3", "Standard_D8ds_v5")
    assert not finding_texts(run_checks(**spot_workers), Kind.PROBLEM)
    (line,) = finding_texts(run_checks(**workers("2", "Standard_D8ds_v5")), Kind.PROBLEM)
    assert "Standard_D8ds_v5 is not available to this subscription in zone 2 of westeurope" in line
    assert "Set kube-ha:workers[1].types to a size that all" in line
    roomy.answers[QUOTAS]["value"] = [usage("lowPriorityCores", "Total Regional Spot vCPUs", 0, 7)]
    (line,) = finding_texts(run_checks(**spot_workers), Kind.PROBLEM)
    assert line.startswith("Total Regional Spot vCPUs in westeurope: the stack needs 8, plus 0 during")


def test_maximum_worker_count_gives_a_quota_note_and_a_cost_estimate(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"].append(sku("Standard_D8ds_v5", 8, "1", "3"))
    roomy.answers[QUOTAS]["value"] = [usage("lowPriorityCores", "Total Regional Spot vCPUs", 0, 8)]
    findings = run_checks(**workers("3", "Standard_D8ds_v5"))
    assert not finding_texts(findings, Kind.PROBLEM)
    (line,) = finding_texts(findings, Kind.NOTE)
    assert line.startswith(
        "if all worker groups grow to their maximum size, a quota will be too low."
        " Total Regional Spot vCPUs in westeurope"
    )
    assert any(
        "with all worker groups at their maximum size" in finding for finding in finding_texts(findings, Kind.FACT)
    )


def test_version_with_only_long_term_support_is_not_suggested(roomy: Subscription) -> None:
    (line,) = finding_texts(run_checks(kubernetesVersion="1.36"), Kind.PROBLEM)
    assert line == (
        "AKS does not offer Kubernetes 1.36 in westeurope. Set kube-ha:kubernetesVersion to one of 1.35,"
        " or remove the setting"
    )


def test_missing_permission_to_assign_roles_is_a_problem(roomy: Subscription) -> None:
    roomy.answers[PERMISSIONS]["value"] = [{"actions": ["*"], "notActions": ["Microsoft.Authorization/*/Write"]}]
    (line,) = finding_texts(run_checks(), Kind.PROBLEM)
    assert line.startswith(
        "anna@example.com is not allowed to assign roles in the subscription. Ask an owner to run `az role"
    )


def test_denied_read_and_unregistered_provider_are_only_notes(roomy: Subscription) -> None:
    roomy.answers[SKUS] = 403
    roomy.answers["/providers"]["value"].pop()
    findings = run_checks()
    assert not finding_texts(findings, Kind.PROBLEM)
    providers, machines = finding_texts(findings, Kind.NOTE)
    assert providers.endswith("`az provider register --wait --namespace Microsoft.Storage`")
    assert machines == "could not check VM sizes and quotas (AuthorizationFailed)"


def test_missing_credentials_report_the_fix_and_the_cost_estimate() -> None:
    findings = run_checks()
    (line,) = finding_texts(findings, Kind.PROBLEM)
    assert line.startswith("no Azure credentials found (")
    assert "Log in with `az login`, or set ARM_CLIENT_ID" in line
    assert any(finding.text.startswith("estimated cost: US$ ") for finding in findings)
    assert "That command needs the Azure CLI. Install it from https://" in finding_texts(findings, Kind.NOTE)[0]


HUB = f"/subscriptions/{SUBSCRIPTION}/resourceGroups/platform/providers/Microsoft.Network/virtualNetworks/hub"
TABLE = "/resourceGroups/platform/providers/Microsoft.Network/routeTables/out"
HUB_PATH = HUB.removeprefix(f"/subscriptions/{SUBSCRIPTION}")
EXISTING = {"existing": {"vpc": HUB, "privateSubnets": {"nodes": "aks", "controlPlane": "aks-api"}}}


@pytest.fixture
def hub(roomy: Subscription) -> Subscription:
    """Add an existing virtual network whose subnets the deployer may use."""
    delegation = {"name": "aks", "properties": {"serviceName": "Microsoft.ContainerService/managedClusters"}}
    subnets = {
        "aks": {
            "addressPrefix": "172.20.0.0/24",
            "serviceEndpoints": [{"service": "Microsoft.Storage"}],
            "routeTable": {"id": f"/subscriptions/{SUBSCRIPTION}{TABLE}"},
        },
        "aks-api": {"addressPrefix": "172.20.1.0/28", "delegations": [delegation]},
    }
    roomy.answers[HUB_PATH] = {
        **{"id": HUB, "name": "hub", "location": REGION},
        "properties": {
            "addressSpace": {"addressPrefixes": ["172.20.0.0/20"]},
            "subnets": [
                {"id": f"{HUB}/subnets/{name}", "name": name, "properties": properties}
                for name, properties in subnets.items()
            ],
        },
    }
    route = {"properties": {"addressPrefix": "0.0.0.0/0", "nextHopType": "VirtualAppliance"}}
    roomy.answers[TABLE] = {"properties": {"routes": [route]}}
    for name in subnets:
        roomy.answers[f"{HUB_PATH}/subnets/{name}{PERMISSIONS}"] = {"value": [{"actions": ["*"]}]}
    return roomy


def test_suitable_existing_network_has_no_problems(hub: Subscription) -> None:
    findings = run_checks(network=EXISTING)
    assert not finding_texts(findings, Kind.PROBLEM)
    assert not finding_texts(findings, Kind.NOTE)
    assert "AKS will send outbound traffic from network hub with outboundType=userDefinedRouting" in finding_texts(
        findings, Kind.FACT
    )
    assert not outbound_cost_lines(findings), "AKS creates no load balancer with this outbound type"
    hub.answers[TABLE]["properties"]["routes"] = []
    assert outbound_cost_lines(run_checks(network=EXISTING))


def outbound_cost_lines(findings: list[Finding]) -> list[str]:
    """Return the cost lines for the outbound load balancer."""
    return [text for text in finding_texts(findings, Kind.FACT) if "outbound load balancer" in text]


def test_missing_subnet_delegation_and_permission_are_problems(hub: Subscription) -> None:
    hub.answers[HUB_PATH]["properties"]["subnets"][1]["properties"]["delegations"] = []
    hub.answers[f"{HUB_PATH}/subnets/aks{PERMISSIONS}"] = {"value": [{"actions": ["Microsoft.Network/*"]}]}
    delegated, granted = finding_texts(run_checks(network=EXISTING), Kind.PROBLEM)
    assert "privateSubnets.controlPlane: subnet 'aks-api' is delegated to no service" in delegated
    assert f"--role 'Role Based Access Control Administrator' --scope {HUB}/subnets/aks " in granted


def test_missing_existing_network_is_a_problem(roomy: Subscription) -> None:
    assert finding_texts(run_checks(network=EXISTING), Kind.PROBLEM) == [
        f"kube-ha:network.existing.vpc: {HUB} not found"
    ]
