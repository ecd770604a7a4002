"""Checks whether the Compute Engine quotas are enough for a stack plus the other resources in its project."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.components.gcp.needs import Machine, Requirements
from kube_ha.components.gcp.ownership import network_description
from kube_ha.operations.base.finding import Finding, note, problem
from kube_ha.operations.clouds.gcp.session import Google

GLOBAL_CPUS: Final = "CPUS_ALL_REGIONS"
SPOT: Final = "PREEMPTIBLE_CPUS"
DISKS: Final = "SSD_TOTAL_GB"
NETWORKS: Final = "NETWORKS"
LABELS: Final = {DISKS: "GB of SSD and balanced disks", NETWORKS: "networks"}
"""Maps Compute Engine quota metrics to their labels in messages. A metric without an entry counts vCPUs.

There is no entry for IP addresses, because Cloud NAT's automatic addresses use no quota.
"""


@dataclass(frozen=True)
class Quota:
    limit: int
    usage: int


@dataclass(frozen=True)
class Region:
    """A project's quotas in one region, and the rules for counting machines against them."""

    quotas: Mapping[str, Quota]
    processors: Mapping[str, int]
    """vCPU count by machine type."""

    def metrics(self, machine: Machine) -> tuple[str, str]:
        """Return the names of the regional and the global vCPU quota that a machine counts against.

        Spot VMs count against the separate Spot quota only if the project has one.
        """
        family = machine.kind.partition("-")[0].upper()
        has_spot_quota = machine.spot and SPOT in self.quotas and self.quotas[SPOT].limit > 0
        return SPOT if has_spot_quota else "CPUS" if family in ("E2", "N1") else f"{family}_CPUS", GLOBAL_CPUS

    def amounts(self, machines: Mapping[Machine, int], disk_gb: int) -> Counter[str]:
        totals = Counter({DISKS: disk_gb})
        for machine, count in machines.items():
            for metric in self.metrics(machine):
                totals[metric] += self.processors.get(machine.kind, 0) * count
        return totals

    def surge(self, needs: Requirements) -> Counter[str]:
        """Return the extra amount of each quota that an upgrade needs.

        An upgrade adds one node to one pool at a time.
        """
        totals = Counter({DISKS: needs.largest_disk_gb})
        for machine in needs.machines:
            for metric in self.metrics(machine):
                totals[metric] = max(totals[metric], self.processors.get(machine.kind, 0))
        return totals


def findings(google: Google, stack: str, needs: Requirements, processors: Mapping[str, int]) -> Iterator[Finding]:
    region = Region(read_quotas(google), processors)
    current, surge = region.amounts(*current_usage(google, stack)), region.surge(needs)
    creates_network = needs.own_network and not has_network(google, stack)
    demand = region.amounts(needs.machines, needs.disk_gb) + Counter({NETWORKS: int(creates_network)})
    page = f"https://console.cloud.google.com/iam-admin/quotas?project={google.project}"
    for metric, amount in demand.items():
        if (quota := region.quotas.get(metric)) is None:
            if metric != GLOBAL_CPUS:
                yield note(
                    f"could not check the vCPU quota {metric}, because Google's API does not report it. The"
                    f" stack needs {amount} vCPUs. Check the quota yourself at {page}"
                )
            continue
        others = quota.usage - current[metric]
        total, extra = amount + others, surge[metric]
        message = (
            f"{LABELS.get(metric, 'vCPUs')} ({metric}): the stack needs {amount}, other resources use"
            f" {others}, and the quota is {quota.limit}. Request a quota of at least {total + extra} at"
            f" {page}"
        )
        if total > quota.limit:
            yield problem(message)
        elif total + extra > quota.limit:
            yield note(
                "the quota is enough to deploy the stack, but too low for a node upgrade, which briefly"
                f" needs {extra} more. {message}"
            )


def read_quotas(google: Google) -> Mapping[str, Quota]:
    places = (google.project_path, f"{google.project_path}/regions/{google.region}")
    entries = [entry for place in places for entry in google.request("compute", place)["quotas"]]
    return {entry["metric"]: Quota(int(entry["limit"]), int(entry["usage"])) for entry in entries}


def current_usage(google: Google, stack: str) -> tuple[Counter[Machine], int]:
    """Return the stack's existing VMs, counted by kind, and their total disk size in GB.

    The quota check subtracts these amounts from the project's usage, so that it does not count them twice.
    """
    machines: Counter[Machine] = Counter()
    disk = 0
    for pool in (pool for cluster in google.clusters(stack) for pool in cluster.get("nodePools", [])):
        count = pool.get("initialNodeCount", 0) * len(pool["locations"])
        config = pool["config"]
        machines[Machine(config["machineType"], config.get("spot", False))] += count
        disk += config["diskSizeGb"] * count
    return machines, disk


def has_network(google: Google, stack: str) -> bool:
    query = {"filter": f'description = "{network_description(stack)}"'}
    return bool(google.request("compute", f"{google.project_path}/global/networks", params=query).get("items"))
