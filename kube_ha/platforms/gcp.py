"""Describes Google Cloud and GKE for the registry of supported platforms (`kube_ha/platforms/registry.py`)."""

import re
from typing import TYPE_CHECKING, Final

from kube_ha.platforms.gcp_regions import REGIONS
from kube_ha.platforms.platform_spec import UNKNOWN, AccountSource, CloudSpec, NetworkArgument, Platform, Tagging

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane

CLUSTER_LABEL: Final = "kube-ha-cluster"


def managed() -> type[ControlPlane]:
    from kube_ha.components.gcp.managed.control_plane import ControlPlane

    return ControlPlane


def commands() -> CloudCommands:
    from kube_ha.cli.clouds.gcp.commands import GcpCommands

    return GcpCommands()


GCP: Final = CloudSpec(
    regions=REGIONS,
    provider="gcp",
    region_variables=("GOOGLE_REGION", "GCLOUD_REGION", "CLOUDSDK_COMPUTE_REGION"),
    machine_type=(re.compile(r"[a-z]\w*(-\w+)+"), "e2-standard-4"),
    network_id=(
        re.compile(r"projects/[a-z0-9.:-]+/global/networks/[a-z0-9-]+"),
        "projects/<project of the network>/global/networks/<name>",
    ),
    # Source: Google Cloud, "Requirements for labels".
    tagging=Tagging(
        re.compile(r"[a-z][-_a-z0-9]{0,62}"),
        re.compile(r"[-_a-z0-9]{0,63}"),
        "a Google Cloud label may contain lower-case letters, digits, hyphens and underscores. The key and"
        " the value have at most 63 characters each, and the key must start with a letter",
    ),
    account=AccountSource("Google Cloud project", "gcp:serviceaccount/account:Account", "{}", "project", r"(.+)"),
    placeholders={
        "network.existing.vpc": f"projects/{UNKNOWN}/global/networks/{UNKNOWN}",
        "administrators.*": f"group:{UNKNOWN}-{{key}}@example.invalid",
        "access.*.principal": f"group:{UNKNOWN}-access-{{index}}@example.invalid",
        "encryptionKey": f"projects/{UNKNOWN}/locations/{{region}}/keyRings/{UNKNOWN}/cryptoKeys/{UNKNOWN}",
    },
    commands=commands,
)

GKE: Final = Platform(
    cloud=GCP,
    component=managed,
    network_arguments={
        "network_id": NetworkArgument(
            "vpc", "ID of an existing VPC network. Default: the component creates a network."
        ),
        "node_subnetwork_name": NetworkArgument(
            "privateSubnets.nodes", "Name of the nodes' subnetwork in that network, with Private Google Access."
        ),
        "endpoint_subnetwork_name": NetworkArgument(
            "privateSubnets.controlPlane",
            "Name of the subnetwork for the API endpoint. Default: the nodes' subnetwork.",
        ),
        "pod_range": NetworkArgument("podRange", "Name of the secondary range for pods. Default: pods."),
        "service_range": NetworkArgument(
            "serviceRange", "Name of the secondary range for Services. Default: services."
        ),
    },
)
