"""A Google Cloud project's quotas in a region, their use, and a stack's demand."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.cli.finding import Finding, note, problem
from kube_ha.cli.gcp.session import Google
from kube_ha.components.gcp.marks import description
from kube_ha.components.gcp.needs import Machine, Needs

EVERYWHERE: Final = "CPUS_ALL_REGIONS"
SPOT: Final = "PREEMPTIBLE_CPUS"
DISKS: Final = "SSD_TOTAL_GB"
NETWORKS: Final = "NETWORKS"
WORDS: Final = {DISKS: "GB of SSD and balanced disks", NETWORKS: "networks"}
"""Metric → what it counts; the others count vCPUs. Addresses that Cloud NAT takes by itself count for none."""


@dataclass(frozen=True)
class Quota:
    """As Compute Engine tells it."""

    limit: int
    usage: int


@dataclass(frozen=True)
class Region:
    """A project's quotas there, and how they count."""

    quotas: Mapping[str, Quota]
    """Metric → quota."""
    processors: Mapping[str, int]
    """Type of machine → its vCPUs."""

    def metrics(self, machine: Machine) -> tuple[str, str]:
        """For which a machine counts. Spot machines have one of their own in projects that asked for it."""
        family = machine.kind.partition("-")[0].upper()
        asked = machine.spot and SPOT in self.quotas and self.quotas[SPOT].limit > 0
        return SPOT if asked else "CPUS" if family in ("E2", "N1") else f"{family}_CPUS", EVERYWHERE

    def amounts(self, machines: Mapping[Machine, int], disk_gb: int) -> Counter[str]:
        """Metric → how much of it these machines take."""
        found = Counter({DISKS: disk_gb})
        for machine, count in machines.items():
            for metric in self.metrics(machine):
                found[metric] += self.processors.get(machine.kind, 0) * count
        return found

    def surge(self, needs: Needs) -> Counter[str]:
        """An upgrade's extra demand: one node more before an old one goes, in one pool after another."""
        found = Counter({DISKS: needs.largest_disk_gb})
        for machine in needs.machines:
            for metric in self.metrics(machine):
                found[metric] = max(found[metric], self.processors.get(machine.kind, 0))
        return found


def findings(google: Google, stack: str, needs: Needs, processors: Mapping[str, int]) -> Iterator[Finding]:
    """Quotas without room for the stack, or for an upgrade of its nodes. Raises `AnswerError`."""
    region = Region(quotas(google), processors)
    own, surge = region.amounts(*there(google, stack)), region.surge(needs)
    new = needs.own_network and not has_network(google, stack)
    wanted = region.amounts(needs.machines, needs.disk_gb) + Counter({NETWORKS: int(new)})
    page = f"https://console.cloud.google.com/iam-admin/quotas?project={google.project}"
    for metric, amount in wanted.items():
        if (quota := region.quotas.get(metric)) is None:
            if metric != EVERYWHERE:
                yield note(f"vCPUs ({metric}): the stack takes {amount}; this family's quota is only at {page}")
            continue
        others = quota.usage - own[metric]
        total, more = amount + others, surge[metric]
        said = (
            f"{WORDS.get(metric, 'vCPUs')} ({metric}): the stack takes {amount}, others have {others}, and the quota is"
            f" {quota.limit}; ask for {total + more} or more at {page}"
        )
        if total > quota.limit:
            yield problem(said)
        elif total + more > quota.limit:
            yield note(f"`up` works, but an upgrade of the nodes takes {more} more for some minutes. {said}")


def quotas(google: Google) -> Mapping[str, Quota]:
    """Of the project, and of its region."""
    places = (google.home, f"{google.home}/regions/{google.region}")
    found = [one for place in places for one in google.ask("compute", place)["quotas"]]
    return {one["metric"]: Quota(int(one["limit"]), int(one["usage"])) for one in found}


def there(google: Google, stack: str) -> tuple[Counter[Machine], int]:
    """Machines and GB of disk that the stack has already: they are not counted twice."""
    machines: Counter[Machine] = Counter()
    disk = 0
    for pool in (pool for cluster in google.clusters(stack) for pool in cluster.get("nodePools", [])):
        count = pool.get("initialNodeCount", 0) * len(pool["locations"])
        config = pool["config"]
        machines[Machine(config["machineType"], config.get("spot", False))] += count
        disk += config["diskSizeGb"] * count
    return machines, disk


def has_network(google: Google, stack: str) -> bool:
    """Whether the stack's own is there."""
    ours = {"filter": f'description = "{description(stack)}"'}
    return bool(google.ask("compute", f"{google.home}/global/networks", params=ours).get("items"))
