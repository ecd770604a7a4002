"""Emulated run for GKE. The mock provider validates every request against Google's discovery documents."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.components.gcp.managed.pools import pools as pools_of
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.plans.managed import MANAGED_PLANS
from kube_ha.settings.plans.scenarios import Scenario
from kube_ha.settings.stack import Settings
from tests.emulation.providers.gcp.package import KINDS
from tests.emulation.runs.project import Project
from tests.emulation.runs.published_scene import PublishedScene
from tests.emulation.runs.scene import WORKERS
from tests.emulation.runs.second_year import ADMINISTRATORS

PROJECT: Final = "kube-ha-rehearsal"
CLUSTER: Final = "gcp:container/cluster:Cluster"
POOL: Final = "gcp:container/nodePool:NodePool"

OFFICE: Final = "192.0.2.0/24"


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Gke]:
    yield Gke(project.folder / "ledger", settings)


class Gke(PublishedScene):
    changes: Mapping[str, Any] = {
        "nodes": {"perZone": 2},
        "workers": WORKERS,
        "loadBalancer": {"cidrs": [OFFICE]},
        "administrators": ADMINISTRATORS[Cloud.GCP],
    }
    kept = (":Cluster", ":NodePool", ":CryptoKey", ":BackupPlan")
    kinds = KINDS
    alarms = "gcp:monitoring/alertPolicy:AlertPolicy"
    outliving = (":KeyRing", ":CryptoKey", ":CryptoKeyIAMMember", ":BackupPlan")

    def __init__(self, folder: Path, settings: Settings) -> None:
        super().__init__(folder, {"GOOGLE_PROJECT": PROJECT})
        self.settings = settings

    def inspect(self) -> list[str]:
        (cluster,) = (entry.state for entry in self.ledger.entries(CLUSTER))
        pools = [entry.state for entry in self.ledger.entries(POOL)]
        problems = [*self.cluster_problems(cluster), *self.pool_problems(pools)]
        if problems:
            raise CheckError("\n".join(problems))
        zones = len(self.settings.topology.zones)
        return [
            f"a {MANAGED_PLANS[Cloud.GCP][self.settings.scenario].tier} cluster with nodes in {zones} zone(s)",
            "the API server has a private address, and a DNS endpoint that IAM protects",
            "secrets encrypted with the stack's key",
        ]

    def cluster_problems(self, cluster: Mapping[str, Any]) -> Iterator[str]:
        regional = self.settings.scenario is not Scenario.DEVELOPMENT
        if (cluster["location"] == self.settings.region) is not regional:
            yield f"the cluster has an unexpected location: {cluster['location']}"
        if cluster["privateClusterConfig"]["publicEndpoint"]:
            yield "the API server has a public address"
        if not cluster["controlPlaneEndpointsConfig"]["dnsEndpointConfig"]["allowExternalTraffic"]:
            yield "the API server is unreachable: the DNS endpoint does not allow external traffic"
        if cluster["databaseEncryption"]["state"] != "ENCRYPTED":
            yield "secrets are not encrypted"

    def pool_problems(self, pools: Sequence[Mapping[str, Any]]) -> Iterator[str]:
        if missing := {pool.name for pool in pools_of(self.settings) if pool.name} - {pool["name"] for pool in pools}:
            yield f"node pool not found: {', '.join(missing)}"
        for pool in pools:
            if set(pool["nodeLocations"]) != set(self.settings.topology.zones):
                yield f"node pool {pool['name']} has unexpected zones: {', '.join(pool['nodeLocations'])}"
            if not all(pool["management"].values()):
                yield f"node pool {pool['name']}: auto-repair or auto-upgrade is disabled"
