"""The rules that every AKS stack follows, and what its settings change; the stored previews have the values."""

from base64 import b64decode
from importlib import import_module
from inspect import signature
from ipaddress import IPv4Network
from typing import Any

import pulumi
import pytest
import yaml

from kube_ha.components.azure.managed.availability_settings import AVAILABILITY_SETTINGS, BackupPlan
from kube_ha.components.azure.managed.control_plane import azure_cli_kubeconfig
from kube_ha.components.azure.network import API_SERVER_PREFIX, subnet_ranges
from kube_ha.components.azure.roles import Role
from kube_ha.settings.stack import SettingsError
from tests.emulation.providers.azure_native import lookups
from tests.emulation.providers.azure_native.lookups import SUBSCRIPTION, client
from tests.support.azure.stacks import HIGHLY_AVAILABLE, NAMES, Azure, ask, asked, built, cluster, inputs, of, register
from tests.support.program.recorder import value
from tests.support.program.stacks import settings_of

GROUP = "6f1d8f0c-0b5e-4a53-9a29-0c2d1b3e4f50"


def test_nodes_are_as_many_in_each_zone_and_of_the_type_that_the_stack_says() -> None:
    found = ask("small-aks", nodes={"perZone": 2, "type": "Standard_D8ds_v5"}, zones=["1", "2", "3"])
    pools = inputs(found, "containerservice:AgentPool").values()
    assert [(pool["count"], pool["vmSize"]) for pool in pools] == [(2, "Standard_D8ds_v5")] * 3


def test_a_stack_that_names_its_version_stays_on_it_and_gets_patches() -> None:
    named = cluster("prod-aks", kubernetesVersion="1.35")
    assert named["kubernetesVersion"] == "1.35"
    assert named["autoUpgradeProfile"]["upgradeChannel"] == "patch"
    assert named["agentPoolProfiles"][0]["orchestratorVersion"] == "1.35"
    assert "kubernetesVersion" not in cluster("prod-aks")


def test_a_public_endpoint_is_for_the_named_ranges_only_and_nodes_stay_private() -> None:
    public = {"public": True, "cidrs": ["203.0.113.0/24"]}
    access = cluster("prod-aks", loadBalancer=public)["apiServerAccessProfile"]
    assert access["authorizedIPRanges"] == ["203.0.113.0/24"]
    assert access["enablePrivateCluster"] is False
    assert access["enableVnetIntegration"] is True
    assert access["disableRunCommand"] is True


def test_administrators_are_groups_of_the_directory() -> None:
    assert cluster("prod-aks", administrators=[GROUP])["aadProfile"]["adminGroupObjectIDs"] == [GROUP]


def test_an_administrator_that_is_no_object_id_is_refused_before_anything_is_made() -> None:
    settings = settings_of("prod-aks", administrators=["ops@example.com"])
    cloud = Azure()
    with pytest.raises(
        pulumi.RunError, match=r"kube-ha:administrators: got 'ops@example.com'; AKS takes the object IDs"
    ):
        register("prod-aks", settings, cloud=cloud)
    assert not cloud.asked


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"region": "northcentralus"}, r"kube-ha:region: got 'northcentralus'; accepted on azure"),
        ({"region": "qatarcentral"}, r"kube-ha:region: got 'qatarcentral'; accepted on azure"),
        ({"loadBalancer": {"public": True}}, r"public requires cidrs"),
        ({"kubernetesVersion": "1.20"}, r"no longer creates clusters of this version"),
        ({"controlPlane": "self-managed"}, r"accepted on azure: managed"),
        ({"masters": 3}, r"masters: does not apply to a managed control plane on azure"),
    ],
)
def test_what_cannot_be_is_refused_before_anything_is_made(changes: dict[str, Any], message: str) -> None:
    with pytest.raises(SettingsError, match=message):
        settings_of("prod-aks", **changes)


def test_fewer_zones_than_the_scenario_needs_are_refused() -> None:
    with pytest.raises(ValueError, match="List 3 or more zones"):
        _ = settings_of("prod-aks", zones=["1", "2"]).topology


def test_only_critical_encrypts_disks_under_its_own_key() -> None:
    """Also the volumes of AKS' default StorageClass, which takes the cluster's set."""
    assert [value(cluster(stack), "diskEncryptionSetID") is not None for stack in NAMES] == [False, False, True]


@pytest.mark.parametrize("stack", HIGHLY_AVAILABLE)
def test_samples_and_container_insights_reach_their_workspaces(stack: str) -> None:
    rules = of(stack, "monitor:DataCollectionRule")
    associated = {one["dataCollectionRuleId"] for one in of(stack, "monitor:DataCollectionRuleAssociation").values()}
    ids = {one.identity for one in asked(stack) if one.type == "monitor:DataCollectionRule"}
    assert len(rules) == 2
    assert associated == ids
    for rule in rules.values():
        (flow,) = rule["dataFlows"]
        names = {one["name"] for found in rule["destinations"].values() for one in found}
        assert set(flow["destinations"]) == names


@pytest.mark.parametrize("stack", NAMES)
def test_every_alert_tells_the_subscriptions_owners(stack: str) -> None:
    (group,) = (one for one in asked(stack) if one.type == "monitor:ActionGroup")
    assert [receiver["roleId"] for receiver in group.inputs["armRoleReceivers"]] == [Role.OWNER]
    alerts = of(stack, "monitor:MetricAlert").values()
    assert alerts
    assert all(alert["actions"] == [{"actionGroupId": group.identity}] for alert in alerts)
    for rules in of(stack, "alertsmanagement:PrometheusRuleGroup").values():
        assert all(rule["actions"] == [{"actionGroupId": group.identity}] for rule in rules["rules"])


def test_an_alert_reaches_whom_the_stack_names() -> None:
    found = ask("dev-aks", monitoring={"emails": ["a@example.com", "b@example.com"]})
    (group,) = (one for one in found if one.type == "monitor:ActionGroup")
    told = [(receiver["name"], receiver["emailAddress"]) for receiver in group.inputs["emailReceivers"]]
    assert told == [("a@example.com", "a@example.com"), ("b@example.com", "b@example.com")]


@pytest.mark.parametrize("stack", NAMES)
def test_an_alert_says_when_auto_repair_did_not_help(stack: str) -> None:
    alert = of(stack, "monitor:MetricAlert")[f"{stack}-node-not-repaired"]
    (criterion,) = alert["criteria"]["allOf"]
    assert {"name": "status2", "operator": "Include", "values": ["NotReady"]} in criterion["dimensions"]
    assert alert["windowSize"] == "PT30M"  # longer than the ten minutes after which AKS begins


@pytest.mark.parametrize("stack", NAMES)
def test_what_a_restore_needs_outlives_the_stack(stack: str) -> None:
    kept = {one.type.removeprefix("azure-native:") for one in built(stack) if one.retain_on_delete}
    lasting = {"keyvault:Vault", "keyvault:Key", "dataprotection:BackupVault", "dataprotection:BackupInstance"}
    assert kept >= lasting if stack in HIGHLY_AVAILABLE else not kept
    (itself,) = (one for one in built(stack) if one.type.endswith(":ManagedCluster"))
    assert itself.protect


@pytest.mark.parametrize("stack", HIGHLY_AVAILABLE)
def test_no_role_is_handed_out_on_more_than_one_resource_or_the_group_of_snapshots(stack: str) -> None:
    groups = {one.identity: one.name for one in asked(stack) if one.type == "resources:ResourceGroup"}
    for name, assignment in of(stack, "authorization:RoleAssignment").items():
        assert assignment.get("principalType") == (None if name == f"{stack}-deployer" else "ServicePrincipal")
        assert assignment["scope"].count("/") > 2, name
        if assignment["scope"] in groups:
            assert groups[assignment["scope"]] == f"{stack}-snapshots"
        assert assignment["roleDefinitionId"].startswith(f"/subscriptions/{SUBSCRIPTION}/providers/")
        assert Role.OWNER not in assignment["roleDefinitionId"]


def test_the_kubeconfig_asks_whoever_az_is_logged_in_as() -> None:
    (given,) = lookups.kubeconfigs("prod-aks", "prod-aks.example.com")["kubeconfigs"]
    written = yaml.safe_load(azure_cli_kubeconfig(b64decode(given["value"])))
    assert written["users"][0]["user"]["exec"]["args"] == [
        "get-token",
        "--login",
        "azurecli",
        "--server-id",
        lookups.AKS_SERVER_ID,
    ]
    assert written["clusters"][0]["cluster"]["server"] == "https://prod-aks.example.com:443"


@pytest.mark.parametrize("stack", NAMES)
def test_whoever_makes_a_cluster_may_use_it(stack: str) -> None:
    (cluster_id,) = (one.identity for one in asked(stack) if one.type == "containerservice:ManagedCluster")
    assignment = of(stack, "authorization:RoleAssignment")[f"{stack}-deployer"]
    assert (assignment["principalId"], assignment["scope"]) == (client({}, {})["objectId"], cluster_id)
    assert assignment["roleDefinitionId"].endswith(Role.AKS_RBAC_CLUSTER_ADMIN)


@pytest.mark.parametrize("stack", HIGHLY_AVAILABLE)
def test_the_backups_agent_comes_as_itself_to_an_account_without_keys(stack: str) -> None:
    (extension,) = of(stack, "kubernetesconfiguration:Extension").values()
    location = "configuration.backupStorageLocation.config"
    given = extension["configurationSettings"]
    assert given[f"{location}.useAAD"] == "true"
    address = f"https://{given[f'{location}.storageAccount']}.blob.core.windows.net/"
    assert given[f"{location}.storageAccountURI"] == address


@pytest.mark.parametrize("stack", NAMES)
def test_everything_that_can_carry_tags_carries_them(stack: str) -> None:
    for one in ask(stack, tags={"team": "platform"}):
        module, kind = one.type.split(":")
        parameters = signature(getattr(import_module(f"pulumi_azure_native.{module}"), kind)._internal_init).parameters
        if "tags" in parameters:
            assert one.inputs.get("tags") == {"team": "platform", "kube-ha:cluster": stack}, one.name
    for pool in cluster(stack)["agentPoolProfiles"]:
        assert pool["tags"] == {"kube-ha:cluster": stack}


@pytest.mark.parametrize("stack", NAMES)
def test_subnets_are_apart_and_within_the_stacks_range(stack: str) -> None:
    nodes, api_server = subnet_ranges(settings_of(stack).network.cidr)
    assert not nodes.overlaps(api_server)
    assert api_server.prefixlen == API_SERVER_PREFIX
    for subnet in of(stack, "network:Subnet").values():
        assert IPv4Network(subnet["addressPrefix"]).subnet_of(settings_of(stack).network.cidr)
    delegated = of(stack, "network:Subnet")[f"{stack}-api-server"]["delegations"]
    assert [one["serviceName"] for one in delegated] == ["Microsoft.ContainerService/managedClusters"]


def test_backups_are_at_times_that_aks_can_be_backed_up_in() -> None:
    plans = [levers.backup for levers in AVAILABILITY_SETTINGS.values() if levers.backup]
    assert all(isinstance(plan, BackupPlan) and plan.every_hours in (4, 6, 8, 12, 24) for plan in plans)
