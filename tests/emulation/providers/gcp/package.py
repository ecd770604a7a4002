"""The resource types and functions of the mock gcp provider."""

import re
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import Properties, auto_name
from tests.emulation.providers.gcp import accounts, clusters, monitoring, networks
from tests.emulation.providers.ledger import Ledger
from tests.emulation.providers.published import Config, Kind, Package

KINDS: Final[dict[str, Kind]] = {**networks.KINDS, **clusters.KINDS, **accounts.KINDS, **monitoring.KINDS}

REFERENCE: Final = re.compile(r"(?:https://www\.googleapis\.com/[a-z]+/v1/)?(projects/[^/\s]+/[^/\s]+/[^\s]+)")

PROJECT_NUMBER: Final = "415104041262"


def package(version: str) -> Package:
    return Package(
        name="gcp",
        version=version,
        kinds=KINDS,
        lookups={
            "gcp:compute/getSubnetwork:getSubnetwork": get_subnetwork,
            "gcp:container/getCluster:getCluster": get_cluster,
            "gcp:organizations/getProject:getProject": get_project,
        },
        auto_name=auto_name,
        refers_to=refers_to,
    )


def refers_to(text: str) -> str | None:
    """Return the resource ID in a relative resource name or self link, or None for any other text."""
    match = REFERENCE.fullmatch(text)
    return match[1] if match else None


def get_project(arguments: Properties, config: Config) -> dict[str, Any]:
    project = arguments.get("projectId") or config["project"]
    return {"id": f"projects/{project}", "projectId": project, "name": project, "number": PROJECT_NUMBER}


def get_cluster(arguments: Properties, config: Config) -> dict[str, Any]:
    identity = "projects/{project}/locations/{location}/clusters/{name}".format_map(arguments)
    entry = Ledger.from_environment().find(identity, "gcp:container/cluster:Cluster")
    if entry is None:
        raise ValueError(f"{identity} was not found")
    return entry.state


def get_subnetwork(arguments: Properties, config: Config) -> dict[str, Any]:
    identity = "projects/{project}/regions/{region}/subnetworks/{name}".format_map(arguments)
    entry = Ledger.from_environment().find(identity, "gcp:compute/subnetwork:Subnetwork")
    if entry is None:
        raise ValueError(f"{identity} was not found")
    return {**entry.state, "id": identity}
