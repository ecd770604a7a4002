"""Settings of a group of workers that EKS, AKS and GKE refuse, reported before anything is made. Pure."""

from collections.abc import Iterator, Sequence
from ipaddress import IPv4Network

from kube_ha.components.registry import Cloud
from kube_ha.settings.workers import WorkerGroup

EKS_LONGEST = 63
"""Of the key of a label or a taint, its domain included (EKS' service model, CreateNodegroup)."""
EKS_DOMAIN = "eks.amazonaws.com/"
"""Labels of EKS' own: CreateNodegroup answers "Label cannot start with reserved prefixes"."""
AKS_DOMAIN = "kubernetes.azure.com/"
"""Labels of AKS' own ("Use labels in an AKS cluster", reserved prefixes)."""


def refusal(group: WorkerGroup, cloud: Cloud, zones: Sequence[str]) -> str | None:
    """Why the cloud makes no pool of it; None where it does.

    Args:
        zones: of the stack.
    """
    limits = {Cloud.AWS: of_eks, Cloud.AZURE: of_aks, Cloud.GCP: of_gke}
    return next(limits[cloud](group, len(group.zones or zones)), None)


def crowded(groups: Sequence[WorkerGroup], cloud: Cloud, zones: int, others: int, pods: IPv4Network) -> str | None:
    """Why a cluster has no room for all these groups; None where it has.

    Args:
        others: how many nodes there are beside them.
        pods: the range of which AKS and GKE give each node a /24. It stays as it is once there is a cluster.
    """
    most = others + sum(group.sizes(len(group.zones) or zones)[1] for group in groups)
    room = 2 ** (24 - pods.prefixlen)
    if cloud is Cloud.AWS or most <= room:
        return None
    return (
        f"up to {most} nodes in all, and network.podCidr {pods} has room for {room}; set a larger one, or fewer nodes"
    )


def of_eks(group: WorkerGroup, zones: int) -> Iterator[str]:
    for key, value in group.labels.items():
        if len(key) > EKS_LONGEST:
            yield f"labels: {key!r} has {len(key)} characters; EKS takes up to {EKS_LONGEST}"
        if key.startswith(EKS_DOMAIN):
            yield f"labels: {key!r}: EKS keeps {EKS_DOMAIN} for itself; choose another domain"
        if not value:
            yield f"labels: {key!r} has no value; EKS takes none without, such as {key}: 'true'"
    for taint in group.taints:
        if len(key := taint.partition(":")[0].partition("=")[0]) > EKS_LONGEST:
            yield f"taints: {key!r} has {len(key)} characters; EKS takes up to {EKS_LONGEST}"


def of_aks(group: WorkerGroup, zones: int) -> Iterator[str]:
    for key in group.labels:
        if key.startswith(AKS_DOMAIN):
            yield f"labels: {key!r}: AKS keeps {AKS_DOMAIN} for itself; choose another domain"


def of_gke(group: WorkerGroup, zones: int) -> Iterator[str]:
    """GKE counts by zone."""
    count = group.count or 0
    if count % zones:
        even = [str(number) for number in (count - count % zones, count - count % zones + zones) if number]
        yield (
            f"count: got {count} in {zones} zones; GKE has equally many nodes in each zone of a group: set"
            f" {' or '.join(even)}, name other zones, or set min and max"
        )
