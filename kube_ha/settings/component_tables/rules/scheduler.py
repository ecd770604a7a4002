"""Rules for KubeSchedulerConfiguration (k8s.io/kubernetes/pkg/scheduler/apis/config/validation)."""

from typing import Final

from kube_ha.settings.component_tables import names
from kube_ha.settings.component_tables.rules.field import Field, unique

PLUGINS: Final = (
    "DefaultBinder", "DefaultPreemption", "DeferredPodScheduling", "DynamicResources", "GangScheduling",
    "ImageLocality", "InterPodAffinity", "NodeAffinity", "NodeDeclaredFeatures", "NodeName", "NodePorts",
    "NodeResourcesBalancedAllocation", "NodeResourcesFit", "NodeUnschedulable", "NodeVolumeLimits",
    "PodGroupPodsCount", "PodTopologySpread", "PrioritySort", "SchedulingGates", "TaintToleration",
    "TopologyPlacementGenerator", "VolumeBinding", "VolumeRestrictions", "VolumeZone",
)  # fmt: skip
"""Plugins that are compiled into kube-scheduler (pkg/scheduler/framework/plugins/names)."""


def check(document: Field) -> None:
    document["parallelism"].between(1)
    document["clientConnection"]["burst"].between(0)
    document["podInitialBackoffSeconds"].between(1)
    initial, longest = document["podInitialBackoffSeconds"], document["podMaxBackoffSeconds"]
    longest.require(
        (10 if longest.value is None else longest.value) >= (initial.value or 1),
        "must be at least podInitialBackoffSeconds. Its default is 10",
    )
    check_leader_election(document["leaderElection"])
    profiles = list(document["profiles"])
    for owner in (document, *profiles):
        owner["percentageOfNodesToScore"].between(0, 100)
    for profile in profiles:
        name = profile["schedulerName"]
        name.require(name or (name.value is None and len(profiles) == 1), "is required")
        check_plugins(profile)
    unique(profile["schedulerName"] for profile in profiles)
    for extender in document["extenders"]:
        weight = extender["weight"]
        weight.require(not extender["prioritizeVerb"] or (weight.value or 0) > 0, "must be above 0")


def check_leader_election(election: Field) -> None:
    if election["leaderElect"].value is False:
        return
    election["resourceLock"].one_of("", "leases")
    lease, renew, retry = (election[name] for name in ("leaseDuration", "renewDeadline", "retryPeriod"))
    retry.require(retry.seconds >= 0, "must not be negative")
    lease.require((lease.seconds or 15) > (renew.seconds or 10), "must be longer than renewDeadline (default 10s)")
    renew.require((renew.seconds or 10) > 1.2 * (retry.seconds or 2), "must be longer than 1.2 times retryPeriod")


def check_plugins(profile: Field) -> None:
    for _, stage in profile["plugins"].entries():
        enabled = [plugin["name"] for plugin in stage["enabled"]]
        for name in enabled:
            name.require(
                name.text in PLUGINS, f"is not a plugin of the scheduler{names.suggestion(name.text, PLUGINS)}"
            )
        unique(enabled)
    unique(entry["name"].required() for entry in profile["pluginConfig"])
    for entry in profile["pluginConfig"]:
        if (
            entry["name"].text == "NodeResourcesFit"
            and (strategy := entry["args"]["scoringStrategy"]).value is not None
        ):
            strategy["type"].one_of("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")
