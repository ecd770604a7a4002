"""What is said of a subscription before anything is made in it."""

from typing import Any

import pytest

from kube_ha.cli.azure import check
from kube_ha.cli.finding import Finding, Kind
from tests.support.cli.azure.fixtures import REGION, SUBSCRIPTION, Subscription
from tests.support.cli.engines import said
from tests.support.program.stacks import settings_of, workers

FAMILY = "standardDDSv5Family"
QUOTAS = f"/providers/Microsoft.Compute/locations/{REGION}/usages"
SCALE_SETS = "/providers/Microsoft.Compute/virtualMachineScaleSets"
SKUS = "/providers/Microsoft.Compute/skus"
VERSIONS = f"/providers/Microsoft.ContainerService/locations/{REGION}/kubernetesVersions"
RIGHTS = "/providers/Microsoft.Authorization/permissions"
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
    """One in which `prod-aks` comes up, and an `az` that is logged in there."""
    az()
    subscription.answers = {
        "": {"displayName": "Shop"},
        RIGHTS: {"value": [{"actions": ["*"], "notActions": []}]},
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


def look(**changes: Any) -> list[Finding]:
    return list(check.findings("prod-aks", settings_of("prod-aks", **changes), {}))


def test_a_subscription_with_room_has_no_problem(roomy: Subscription) -> None:
    found = look(kubernetesVersion="1.35")
    assert not said(found, Kind.PROBLEM)
    assert not said(found, Kind.NOTE)
    facts = said(found, Kind.FACT)
    assert facts[0] == f"subscription Shop ({SUBSCRIPTION}) in {REGION}, as anna@example.com"
    assert "a month costs about US$ 1,286, by Azure's price list of June 2026 for westeurope" in facts
    assert " 1,191.36  Standard_D4ds_v5: 6" in facts


def test_a_new_subscription_has_too_few_processors_for_the_flagship(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 4, 20), usage(FAMILY, "DDSv5", 4, 44)]
    (line,) = said(look(), Kind.PROBLEM)
    assert line.startswith(
        "Total Regional vCPUs in westeurope: the stack takes 24 and 16 more while an upgrade rolls, others have 4, and"
        " the quota is 20; ask for 44 or more: https://"
    )


def test_too_few_processors_for_an_upgrade_alone_stop_no_up(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 0, 24)]
    found = look()
    assert not said(found, Kind.PROBLEM)
    assert "24 and 16 more while an upgrade rolls" in said(found, Kind.NOTE)[0]


def test_the_stacks_own_machines_are_not_counted_twice(roomy: Subscription) -> None:
    roomy.answers[QUOTAS]["value"] = [usage("cores", "Total Regional vCPUs", 24, 40)]
    assert "others have 24" in said(look(), Kind.PROBLEM)[0]
    nodes = {"location": REGION, "sku": {"name": "Standard_D4ds_v5", "capacity": 6}}
    roomy.answers[SCALE_SETS]["value"] = [{**nodes, "tags": {"kube-ha:cluster": "prod-aks"}}, {**nodes, "tags": {}}]
    assert not said(look(), Kind.PROBLEM)


def test_a_size_that_a_zone_lacks_is_named_with_one_that_all_have(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"] = [
        sku("Standard_D4ds_v5", 4, "1", "2", "3", withheld=("2",)),
        sku("Standard_D4ads_v5", 4, "1", "2", "3"),
        sku("Standard_D4ds_v6", 4, "1", "2"),
        sku("Standard_D8ds_v5", 8, "1", "2", "3"),
    ]
    (line,) = said(look(), Kind.PROBLEM)
    assert line.startswith("this subscription has no Standard_D4ds_v5 in zone 2 of westeurope; set kube-ha:nodes.type")
    assert "have, such as Standard_D4ads_v5, or choose other kube-ha:zones" in line


def test_groups_of_workers_are_looked_at_by_their_own_sizes_and_zones(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"].append(sku("Standard_D8ds_v5", 8, "1", "3"))
    said_so = workers("3", "Standard_D8ds_v5")
    assert not said(look(**said_so), Kind.PROBLEM)
    (line,) = said(look(**workers("2", "Standard_D8ds_v5")), Kind.PROBLEM)
    assert "no Standard_D8ds_v5 in zone 2 of westeurope; set kube-ha:workers[1].types to a size that all" in line
    roomy.answers[QUOTAS]["value"] = [usage("lowPriorityCores", "Total Regional Spot vCPUs", 0, 7)]
    (line,) = said(look(**said_so), Kind.PROBLEM)
    assert line.startswith("Total Regional Spot vCPUs in westeurope: the stack takes 8 and 0 more")


def test_what_groups_may_grow_to_stops_no_up_and_has_a_price(roomy: Subscription) -> None:
    roomy.answers[SKUS]["value"].append(sku("Standard_D8ds_v5", 8, "1", "3"))
    roomy.answers[QUOTAS]["value"] = [usage("lowPriorityCores", "Total Regional Spot vCPUs", 0, 8)]
    found = look(**workers("3", "Standard_D8ds_v5"))
    assert not said(found, Kind.PROBLEM)
    (line,) = said(found, Kind.NOTE)
    assert line.startswith("while all groups of workers are at their largest: Total Regional Spot vCPUs in westeurope")
    assert any("while all groups of workers are at their largest" in one for one in said(found, Kind.FACT))


def test_a_version_with_long_term_support_alone_is_not_offered(roomy: Subscription) -> None:
    (line,) = said(look(kubernetesVersion="1.36"), Kind.PROBLEM)
    assert line == (
        "westeurope makes no cluster of Kubernetes 1.36: set kube-ha:kubernetesVersion to one of 1.35, or leave it out"
    )


def test_whoever_may_not_hand_out_roles_is_told_before(roomy: Subscription) -> None:
    roomy.answers[RIGHTS]["value"] = [{"actions": ["*"], "notActions": ["Microsoft.Authorization/*/Write"]}]
    (line,) = said(look(), Kind.PROBLEM)
    assert line.startswith("anna@example.com may not hand out roles in the subscription: have its owner run `az role")


def test_what_may_not_be_read_is_a_note_and_so_is_a_provider_that_up_registers(roomy: Subscription) -> None:
    roomy.answers[SKUS] = 403
    roomy.answers["/providers"]["value"].pop()
    found = look()
    assert not said(found, Kind.PROBLEM)
    providers, machines = said(found, Kind.NOTE)
    assert providers.endswith("`az provider register --wait --namespace Microsoft.Storage`")
    assert machines == "types of machines and quotas: not checked (AuthorizationFailed)"


def test_without_credentials_the_remedy_and_the_costs_are_said() -> None:
    found = look()
    (line,) = said(found, Kind.PROBLEM)
    assert line.startswith("no credentials for Azure: log in with `az login`, or set ARM_CLIENT_ID")
    assert any(one.text.startswith("a month costs about US$ ") for one in found)
    assert "and takes the Azure CLI: https://" in said(found, Kind.NOTE)[0]


HUB = f"/subscriptions/{SUBSCRIPTION}/resourceGroups/platform/providers/Microsoft.Network/virtualNetworks/hub"
TABLE = "/resourceGroups/platform/providers/Microsoft.Network/routeTables/out"
BELOW = HUB.removeprefix(f"/subscriptions/{SUBSCRIPTION}")
EXISTING = {"existing": {"vpc": HUB, "privateSubnets": {"nodes": "aks", "controlPlane": "aks-api"}}}


@pytest.fixture
def hub(roomy: Subscription) -> Subscription:
    """A network of the platform team, whose subnets the deployer may use."""
    delegation = {"name": "aks", "properties": {"serviceName": "Microsoft.ContainerService/managedClusters"}}
    subnets = {
        "aks": {
            "addressPrefix": "172.20.0.0/24",
            "serviceEndpoints": [{"service": "Microsoft.Storage"}],
            "routeTable": {"id": f"/subscriptions/{SUBSCRIPTION}{TABLE}"},
        },
        "aks-api": {"addressPrefix": "172.20.1.0/28", "delegations": [delegation]},
    }
    roomy.answers[BELOW] = {
        **{"id": HUB, "name": "hub", "location": REGION},
        "properties": {
            "addressSpace": {"addressPrefixes": ["172.20.0.0/20"]},
            "subnets": [
                {"id": f"{HUB}/subnets/{name}", "name": name, "properties": given} for name, given in subnets.items()
            ],
        },
    }
    route = {"properties": {"addressPrefix": "0.0.0.0/0", "nextHopType": "VirtualAppliance"}}
    roomy.answers[TABLE] = {"properties": {"routes": [route]}}
    for name in subnets:
        roomy.answers[f"{BELOW}/subnets/{name}{RIGHTS}"] = {"value": [{"actions": ["*"]}]}
    return roomy


def test_an_existing_network_that_fits_is_no_problem(hub: Subscription) -> None:
    found = look(network=EXISTING)
    assert not said(found, Kind.PROBLEM)
    assert not said(found, Kind.NOTE)
    assert "network hub: what leaves the cluster does so by userDefinedRouting" in said(found, Kind.FACT)
    assert not balancers(found), "AKS makes none there"
    hub.answers[TABLE]["properties"]["routes"] = []
    assert balancers(look(network=EXISTING))


def balancers(found: list[Finding]) -> list[str]:
    """What is said to be paid for a way out."""
    return [text for text in said(found, Kind.FACT) if "for what leaves the cluster" in text]


def test_an_existing_network_is_looked_at(hub: Subscription) -> None:
    hub.answers[BELOW]["properties"]["subnets"][1]["properties"]["delegations"] = []
    hub.answers[f"{BELOW}/subnets/aks{RIGHTS}"] = {"value": [{"actions": ["Microsoft.Network/*"]}]}
    delegated, granted = said(look(network=EXISTING), Kind.PROBLEM)
    assert "privateSubnets.controlPlane: aks-api is delegated to nothing" in delegated
    assert f"--role 'Role Based Access Control Administrator' --scope {HUB}/subnets/aks " in granted


def test_an_existing_network_that_is_not_there_is_a_problem(roomy: Subscription) -> None:
    assert said(look(network=EXISTING), Kind.PROBLEM) == [f"kube-ha:network.existing.vpc: there is no {HUB}"]
