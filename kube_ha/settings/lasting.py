"""The settings that a stack keeps for as long as it is up: no running cluster can be given another. Pure."""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.components.registry import Cloud, Management
from kube_ha.control_plane.managed import PLANES
from kube_ha.control_plane.topology import Topology
from kube_ha.settings import etcd_version
from kube_ha.settings.kubernetes_version import VERSION, named, out_of_reach
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError

RESTORE: Final = "create another stack and restore a snapshot of this one into it (docs/snapshots.md)"
MOVE: Final = "create another stack and deploy the workloads there"
BOUND: Final = ("network.podCidr", "network.serviceCidr")
"""The ranges that Nodes and Services keep in etcd, and so bring along in a snapshot."""

COUNTS: Final = ("masters", "etcd.members")
"""Of machines with a member of etcd."""

ENDPOINT: Final = "loadBalancer.endpoint"
"""It is in certificates, kubeconfigs and every kubelet's configuration."""

NAMES: Final = "members"
"""Which of them there are. A program that said so made machines that take members out of etcd (`node/size.py`)."""

POD_IDENTITY: Final = "addOns.podIdentity"
"""A program that said whether there is any made control plane nodes that accept tokens of both issuers
(`node/kubernetes/pod_identity.py`)."""

Said = Mapping[str, Any]
"""Setting, as a stack file names it → what the stack said of it."""


def said(settings: Settings, topology: Topology) -> dict[str, Any]:
    """All of it that a stack says, defaults included; plain values, for the engine to keep."""
    existing = settings.network.existing
    return {
        "cloud": str(settings.cloud),
        "controlPlane": str(settings.control_plane),
        "region": settings.region,
        "zones": list(topology.zones),
        "scenario": kind(settings, topology),
        "masters": 0 if topology.external_etcd else len(topology.masters),
        "etcd.members": len(topology.members) if topology.external_etcd else 0,
        NAMES: [member.name for member in topology.members],
        **{f"network.{key}": str(block) for key, block in settings.network.ranges.items()},
        "network.existing.vpc": existing.vpc if existing else "",
        **place(settings),
        "networkPlugin": str(settings.network_plugin),
        ENDPOINT: settings.load_balancer.endpoint or "",
        POD_IDENTITY: settings.add_ons.pod_identity,
        VERSION: named(settings),
        **etcd(settings),
    }


def place(settings: Settings) -> dict[str, str]:
    """A managed cluster's place in an existing network. One of our own machines can move to another subnet."""
    existing = settings.network.existing
    if existing is None or settings.control_plane is Management.SELF_MANAGED:
        return {}
    subnets = {f"privateSubnets.{use}": name for use, name in existing.private_subnets.items()}
    ranges = {"podRange": existing.pod_range, "serviceRange": existing.service_range}
    return {f"network.existing.{key}": value for key, value in {**subnets, **ranges}.items()}


def etcd(settings: Settings) -> dict[str, str]:
    """Which one a self-managed control plane has."""
    own = settings.control_plane is Management.SELF_MANAGED
    return {etcd_version.VERSION: settings.etcd.version} if own else {}


def kind(settings: Settings, topology: Topology) -> str:
    """The property that a change of the scenario cannot change, in words."""
    if settings.control_plane is Management.SELF_MANAGED:
        return "etcd on machines of its own" if topology.external_etcd else "etcd on the masters"
    # The zone or the region is part of the name by which Google Cloud knows a cluster.
    return f"a {PLANES[settings.cloud][settings.scenario].tier} cluster" if settings.cloud is Cloud.GCP else ""


def check(now: Said, before: Said) -> None:
    """That what is up can become what the stack says now.

    Args:
        now: what it says.
        before: what it said when it was last brought up; empty where it never was. A missing key is unknown.

    Raises:
        SettingsError: it cannot; a line for each setting, with the way to get there all the same.
    """
    before = {ENDPOINT: "", **before} if before else before  # older programs had none
    managed = before.get("controlPlane") == Management.MANAGED
    lines = [
        f"{NAMESPACE}:{key}: got {why}: {MOVE if managed or key in BOUND else RESTORE}."
        for key, value in now.items()
        if key not in (VERSION, etcd_version.VERSION) and key in before and (why := refusal(key, value, before[key]))
    ]
    if now[VERSION] and before.get(VERSION) and (why := out_of_reach(now[VERSION], before, managed=managed)):
        lines.append(f"{NAMESPACE}:{VERSION}: got {why}.")
    wanted = now.get(etcd_version.VERSION)
    if before and not managed and wanted and (why := etcd_version.out_of_reach(wanted, before)):
        lines.append(f"{NAMESPACE}:{etcd_version.VERSION}: got {why}.")
    lines.extend(f"{NAMESPACE}:{key}: got {why}." for key in COUNTS if (why := too_early(key, now, before)))
    if before and now[POD_IDENTITY] and POD_IDENTITY not in before:
        lines.append(
            f"{NAMESPACE}:{POD_IDENTITY}: got true, and the running stack's control plane nodes are of a version that"
            " refuses the tokens of those with it. Bring it up without first, and with it when they have all been"
            " replaced."
        )
    if lines:
        raise SettingsError("\n".join(lines))


def refusal(key: str, now: Any, before: Any) -> str | None:
    """Why a setting cannot go from what it was to what it is; None where it can."""
    if now == before:
        return None
    if key == "zones":
        gone = ", ".join(zone for zone in before if zone not in now)
        return (
            f"{', '.join(now)}, and the running stack is in {gone} too. A stack keeps its zones; for fewer"
            if gone
            else None
        )
    if key in (*COUNTS, NAMES, POD_IDENTITY):
        return None
    return f"{now or 'none'}, and the running stack has {before or 'none'}, which cannot change. For another"


def too_early(key: str, now: Said, before: Said) -> str | None:
    """Why there cannot be fewer members yet; None where there can."""
    # None are counted where etcd is elsewhere, which the scenario's own line says.
    if NAMES in before or not 0 < now[key] < before.get(key, 0):
        return None
    return (
        f"{now[key]}, and the running stack has {before[key]:.0f}, whose machines are of a version that takes no member"
        f" out of etcd. Bring it up with {before[key]:.0f} first, and with {now[key]} when they have all been replaced"
    )
