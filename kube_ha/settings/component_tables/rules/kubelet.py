"""Rules for KubeletConfiguration (k8s.io/kubernetes/pkg/kubelet/apis/config/validation, and pkg/kubelet/eviction).

The kubelet replaces most zero values with its defaults, so zero is accepted for those fields.
"""

from typing import Final

from kube_ha.settings.component_tables.rules.field import Field, unique
from kube_ha.settings.component_tables.scalars import NUMBER, QUANTITY

RANGES: Final = {
    **dict.fromkeys(
        (
            "eventBurst", "eventRecordQPS", "kubeAPIBurst", "kubeAPIQPS", "maxOpenFiles", "maxPods", "podsPerCore",
            "registryBurst", "registryPullQPS",
        ),
        (0, None),
    ),
    "containerLogMaxFiles": (2, None), "containerLogMaxWorkers": (1, None), "maxParallelImagePulls": (1, None),
    "imageGCHighThresholdPercent": (0, 100), "imageGCLowThresholdPercent": (0, 100), "nodeStatusMaxImages": (-1, None),
    "iptablesDropBit": (0, 31), "iptablesMasqueradeBit": (0, 31), "oomScoreAdj": (-1000, 1000),
    "readOnlyPort": (0, 65535),
}  # fmt: skip
CHOICES: Final = {
    "cpuManagerPolicy": ("none", "static"),
    "hairpinMode": ("promiscuous-bridge", "hairpin-veth", "none"),
    "memoryManagerPolicy": ("None", "Static"),
    "topologyManagerPolicy": ("none", "best-effort", "restricted", "single-numa-node"),
    "topologyManagerScope": ("container", "pod"),
}
SIGNALS: Final = (
    "memory.available", "allocatableMemory.available", "pid.available",
    *(f"{disk}.{amount}" for disk in ("nodefs", "imagefs", "containerfs") for amount in ("available", "inodesFree")),
)  # fmt: skip
RESOURCES: Final = ("cpu", "memory", "ephemeral-storage", "pid")
GC_HIGH, GC_LOW = 85, 80
"""Default thresholds of the image garbage collection, in percent."""


def check(document: Field) -> None:
    for name, (low, high) in RANGES.items():
        document[name].between(low, high)
    for name, choices in CHOICES.items():
        document[name].one_of("", *choices)
    document["memorySwap"]["swapBehavior"].one_of("", "NoSwap", "LimitedSwap")
    document["runOnce"].require(not document["runOnce"], "is no longer supported")
    check_images(document)
    check_durations(document)
    check_reservations(document)
    check_evictions(document)


def check_images(document: Field) -> None:
    high, low = document["imageGCHighThresholdPercent"], document["imageGCLowThresholdPercent"]
    low.require(
        (GC_LOW if low.value is None else low.value) < (GC_HIGH if high.value is None else high.value),
        f"must be below imageGCHighThresholdPercent. The defaults are {GC_LOW} and {GC_HIGH}",
    )
    youngest, oldest = document["imageMinimumGCAge"], document["imageMaximumGCAge"]
    youngest.require(youngest.seconds >= 0, "must not be negative")
    oldest.require(
        oldest.seconds == 0 or oldest.seconds > (youngest.seconds or 120),
        "must be longer than imageMinimumGCAge (default 2m)",
    )
    pulls = document["maxParallelImagePulls"]
    pulls.require((pulls.value or 1) == 1 or not document["serializeImagePulls"], "needs serializeImagePulls: false")


def check_durations(document: Field) -> None:
    whole, critical = document["shutdownGracePeriod"], document["shutdownGracePeriodCriticalPods"]
    for period in (whole, critical):
        period.require(period.seconds == 0 or period.seconds >= 1, "must be 0s, or at least 1s")
    critical.require(critical.seconds <= whole.seconds, "must not be longer than shutdownGracePeriod")
    by_priority = document["shutdownGracePeriodByPodPriority"]
    by_priority.require(not (by_priority and whole.seconds), "cannot be combined with shutdownGracePeriod")
    if interval := document["containerLogMonitorInterval"]:
        interval.require(interval.seconds >= 3, "must be at least 3s")
    if restart := document["crashLoopBackOff"]["maxContainerRestartPeriod"]:
        restart.require(1 <= restart.seconds <= 300, "must be from 1s to 300s")


def check_reservations(document: Field) -> None:
    for section in ("kubeReserved", "systemReserved"):
        for name, amount in document[section].entries():
            amount.require(name in RESOURCES, f"cannot be reserved. Use one of {', '.join(RESOURCES)}")
            amount.matches(rf"(?!-)({QUANTITY})", "a quantity, such as 500m or 100Mi")
    if size := document["containerLogMaxSize"]:
        size.matches(QUANTITY, "a quantity, such as 50Mi")
    cgroups = {"system-reserved": "systemReservedCgroup", "kube-reserved": "kubeReservedCgroup"}
    enforced = list(document["enforceNodeAllocatable"])
    for entry in enforced:
        entry.one_of("pods", "none", *cgroups, *(f"{name}-compressible" for name in cgroups))
        entry.require(entry.text != "none" or len(enforced) == 1, "must be the only entry")
        if cgroup := cgroups.get(entry.text.removesuffix("-compressible")):
            entry.require(document[cgroup], f"needs {cgroup}")
    unique(Field(entry.text.removesuffix("-compressible"), entry.path) for entry in enforced)


def check_evictions(document: Field) -> None:
    for section in ("evictionHard", "evictionSoft", "evictionMinimumReclaim", "evictionSoftGracePeriod"):
        for signal, amount in document[section].entries():
            amount.require(signal in SIGNALS, f"is not an eviction signal. Use one of {', '.join(SIGNALS)}")
            if section != "evictionSoftGracePeriod":
                amount.matches(rf"(?!-)({QUANTITY}|{NUMBER}%)", "a quantity or a percentage, such as 500Mi or 10%")
    for signal, amount in document["evictionSoft"].entries():
        amount.require(document["evictionSoftGracePeriod"][signal], "needs an entry in evictionSoftGracePeriod")
