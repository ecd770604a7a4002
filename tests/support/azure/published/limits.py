"""Documented Azure limits that are in no SDK model: sizes, names, and rules that involve two properties."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from tests.support.azure.stacks import RecordedResource
from tests.support.program.name_limits import EXPLICIT_NAME_LIMITS, NAME_LIMITS

TAGS = 50
TAG_KEY = re.compile(r"[^<>%&\\?/]+")
LONGEST_TAG_KEY = {"storage:StorageAccount": 128}

PERCENT = ({"Maximum", "Average"}, set[str]())
METRICS: Mapping[str, tuple[set[str], set[str]]] = {
    "apiserver_cpu_usage_percentage": PERCENT,
    "apiserver_memory_usage_percentage": PERCENT,
    "etcd_cpu_usage_percentage": PERCENT,
    "etcd_database_usage_percentage": PERCENT,
    "etcd_memory_usage_percentage": PERCENT,
    "kube_node_status_condition": ({"Total", "Average"}, {"condition", "status", "status2", "node"}),
    "kube_pod_status_phase": ({"Total", "Average"}, {"phase", "namespace", "pod"}),
    "kube_pod_status_ready": ({"Total", "Average"}, {"condition", "namespace", "pod"}),
}
"""Aggregations and dimensions of each AKS metric, from "Supported metrics for
Microsoft.ContainerService/managedClusters".
"""

WINDOWS = {"PT1M", "PT5M", "PT15M", "PT30M", "PT1H", "PT6H", "PT12H"}
POOL = re.compile(r"[a-z][a-z0-9]{0,11}")
SOFT_DELETE_DAYS = range(14, 181)
"""Allowed soft-delete retention of a backup vault."""

Violation = str


def tags(asked: RecordedResource) -> Iterator[Violation]:
    given = asked.inputs.get("tags") or {}
    longest = LONGEST_TAG_KEY.get(asked.type, 512)
    if len(given) > TAGS:
        yield f"{len(given)} tags; up to {TAGS}"
    for key, value in given.items():
        if not TAG_KEY.fullmatch(key) or len(key) > longest or len(value) > 256:
            yield f"tag {key}: {value}"


def names(asked: RecordedResource) -> Iterator[Violation]:
    """Check the length and characters of names, including the suffix that Pulumi adds."""
    token = f"azure-native:{asked.type}"
    if token in NAME_LIMITS:
        longest, taken = NAME_LIMITS[token]
        name = asked.identity.rsplit("/", 1)[1]
        if len(name) > longest or not re.fullmatch(taken, name):
            yield f"name {name}: up to {longest} characters that match {taken}"
    if token in EXPLICIT_NAME_LIMITS:
        path, longest, taken = EXPLICIT_NAME_LIMITS[token]
        if len(asked.inputs[path]) > longest or not re.fullmatch(taken, asked.inputs[path]):
            yield f"{path} {asked.inputs[path]}: up to {longest} characters that match {taken}"


def pools(asked: RecordedResource) -> Iterator[Violation]:
    profiles: Sequence[Any] = asked.inputs.get("agentPoolProfiles", [])
    given = [profile["name"] for profile in profiles]
    given += [asked.inputs["agentPoolName"]] if asked.type == "containerservice:AgentPool" else []
    yield from (f"pool {name}: up to 12 small letters and digits" for name in given if not POOL.fullmatch(name))


def spot_pools(asked: RecordedResource) -> Iterator[Violation]:
    """Check the limits in "Add an Azure Spot node pool to an AKS cluster", and those that the AKS API reports."""
    if asked.type != "containerservice:AgentPool" or asked.inputs.get("scaleSetPriority") != "Spot":
        return
    if (asked.inputs.get("upgradeSettings") or {}).get("maxSurge"):
        yield "spot pools can't set max surge"
    if asked.inputs["mode"] != "User":
        yield "a spot pool is no system pool"


def scaled_pools(asked: RecordedResource) -> Iterator[Violation]:
    """Check that a pool has either a count or an autoscaling range. Without either, it has one node."""
    if asked.type != "containerservice:AgentPool":
        return
    given = {name for name in ("count", "minCount", "maxCount") if asked.inputs.get(name) is not None}
    wanted = {"minCount", "maxCount"} if asked.inputs.get("enableAutoScaling") else {"count"}
    if given != wanted:
        yield f"size by {', '.join(sorted(given))}; expected {', '.join(sorted(wanted))}"


def alerts(asked: RecordedResource) -> Iterator[Violation]:
    if asked.type != "monitor:MetricAlert":
        return
    if asked.inputs["windowSize"] not in WINDOWS:
        yield f"windowSize {asked.inputs['windowSize']}: one of {sorted(WINDOWS)}"
    for criterion in asked.inputs["criteria"]["allOf"]:
        metric = criterion["metricName"]
        aggregations, dimensions = METRICS.get(metric, (set(), set()))
        if criterion["timeAggregation"] not in aggregations:
            yield f"{metric}: {criterion['timeAggregation']}; one of {sorted(aggregations)}"
        for dimension in criterion["dimensions"]:
            if dimension["name"] not in dimensions:
                yield f"{metric}: dimension {dimension['name']}; one of {sorted(dimensions)}"


def vaults(asked: RecordedResource) -> Iterator[Violation]:
    if asked.type == "dataprotection:BackupVault":
        days = asked.inputs["properties"]["securitySettings"]["softDeleteSettings"]["retentionDurationInDays"]
        if days not in SOFT_DELETE_DAYS:
            yield f"soft delete for {days} days"


def private_vault(asked: RecordedResource) -> Iterator[Violation]:
    """Check the limitations in "Add KMS etcd encryption to an AKS cluster"."""
    kms = (asked.inputs.get("securityProfile") or {}).get("azureKeyVaultKms") or {}
    if (
        kms.get("keyVaultNetworkAccess") == "Private"
        and not asked.inputs["apiServerAccessProfile"]["enableVnetIntegration"]
    ):
        yield "a private key vault takes API Server VNet Integration"


def violations(everything: Sequence[RecordedResource]) -> Iterator[Violation]:
    """Yield every violation of these limits in a stack's resources."""
    for asked in everything:
        for rule in (tags, names, pools, spot_pools, scaled_pools, alerts, vaults, private_vault):
            yield from (f"{asked.type} {asked.name}: {violation}" for violation in rule(asked))
