"""Description of the Azure (AKS) platform, for kube-ha's list of supported platforms."""

import re
from typing import TYPE_CHECKING, Final

from kube_ha.platforms.azure_regions import REGIONS
from kube_ha.platforms.platform_spec import UNKNOWN, AccountSource, CloudSpec, NetworkArgument, Platform, Tagging

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane
    from kube_ha.operations.cluster import Cluster

NETWORK_ID: Final = "/subscriptions/{}/resourceGroups/{}/providers/Microsoft.Network/virtualNetworks/{}"


def managed() -> type[ControlPlane]:
    from kube_ha.components.azure.managed.control_plane import ControlPlane

    return ControlPlane


def cluster() -> type[Cluster]:
    from kube_ha.operations.clouds.azure.cluster import AzureCluster

    return AzureCluster


def commands() -> CloudCommands:
    from kube_ha.cli.clouds.azure.commands import AzureCommands

    return AzureCommands()


AZURE: Final = CloudSpec(
    regions=REGIONS,
    provider="azure-native",
    region_variables=("ARM_LOCATION",),
    region_key="location",
    machine_type=(re.compile(r"Standard_[A-Z]\w+"), "Standard_D4ds_v5"),
    network_id=(
        re.compile(
            r"/subscriptions/[^/\s]+/(?i:resourceGroups)/[^/\s]+/(?i:providers/Microsoft\.Network/virtualNetworks)/[\w.-]+"
        ),
        NETWORK_ID.format("<id>", "<group>", "<name>"),
    ),
    # Source: Azure Resource Manager, "Use tags". Keys have at most 128 characters on storage accounts, 512 elsewhere.
    tagging=Tagging(
        re.compile(r"[^<>%&\\?/]{1,128}"),
        re.compile(r".{0,256}"),
        "an Azure tag key has at most 128 characters and must not contain < > % & \\ ? /. The value has at"
        " most 256 characters",
    ),
    account=AccountSource(
        "Azure subscription",
        "azure-native:authorization:RoleAssignment",
        "{}-deployer",
        "scope",
        r"/subscriptions/([^/]+)/",
    ),
    placeholders={
        "network.existing.vpc": NETWORK_ID.format(UNKNOWN, UNKNOWN, UNKNOWN),
        "administrators.*": "ffffffff-ffff-ffff-ffff-{key:0>12}",
        "access.*.principal": "ffffffff-ffff-ffff-fffe-{index:0>12}",
        "encryptionKey": f"/subscriptions/{UNKNOWN}/resourceGroups/{UNKNOWN}/providers/Microsoft.KeyVault"
        f"/vaults/{UNKNOWN}/keys/{UNKNOWN}/versions/{UNKNOWN}",
    },
    commands=commands,
    cluster=cluster,
)

AKS: Final = Platform(
    cloud=AZURE,
    component=managed,
    network_arguments={
        "virtual_network_id": NetworkArgument(
            "vpc", "ID of an existing virtual network. Default: the component creates a network."
        ),
        "node_subnet_name": NetworkArgument(
            "privateSubnets.nodes", "Name of the nodes' subnet in the existing virtual network."
        ),
        "api_server_subnet_name": NetworkArgument(
            "privateSubnets.controlPlane", "Name of the API server's subnet: a /28 or larger, delegated to AKS."
        ),
    },
)
