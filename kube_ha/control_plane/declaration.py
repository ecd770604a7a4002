"""Build the inputs of the ControlPlane component. These inputs summarize the planned cluster.

Unlike most properties of machines and networks, they are known during a preview. The policy pack can therefore reject a
stack with poor availability before any resource is created.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.node.base.timeouts import (
    AGENT_PORT,
    LOAD_BALANCER,
    READINESS_PATH,
    grace_period_seconds,
    shutdown_delay_seconds,
)
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.plans.managed import MANAGED_PLANS
from kube_ha.settings.plans.scenarios import SnapshotPlan
from kube_ha.settings.plans.topology import Master, Member, Topology
from kube_ha.settings.stack import Settings
from kube_ha.settings.state.records import Declaration, Placement
from kube_ha.settings.versions import program_versions
from kube_ha.settings.versions.end_of_life import ALLOWED
from kube_ha.settings.versions.kubernetes_version import WORKERS


def declaration(settings: Settings, topology: Topology, workers_version: str = "") -> Declaration:
    """Return the inputs of a control plane's component resource. Keys are camelCase, and no value is an Output."""
    common: Declaration = {
        "cloud": str(settings.cloud),
        "controlPlane": str(settings.control_plane),
        "scenario": str(topology.scenario),
        "region": settings.region,
        "zones": list(topology.zones),
        "masters": machine_placements(topology.masters),
        "members": machine_placements(topology.members),
        "survives": list(topology.survives),
    }
    specific = managed(settings) if settings.control_plane is Management.MANAGED else self_managed(settings, topology)
    if settings.workers and workers_version not in ("", settings.kubernetes_version):
        specific[WORKERS] = workers_version
    if settings.allow_end_of_life:
        specific[ALLOWED] = True
    return {**common, **specific}


def managed(settings: Settings) -> Declaration:
    plan = MANAGED_PLANS[settings.cloud][settings.scenario]
    return {
        "kubernetesVersion": settings.managed_version or "the cloud's default",
        "tier": plan.tier,
        "agreement": plan.agreement.figure,
        "endpoint": api_access(settings),
        "nodes": {"type": settings.nodes.type or "the scenario's", "perZone": settings.nodes.per_zone},
    }


def self_managed(settings: Settings, topology: Topology) -> Declaration:
    declared: Declaration = {
        "kubernetesVersion": settings.kubernetes_version,
        program_versions.SAVED: StackVersions(settings, {}).chosen(),
        "networkPlugin": str(settings.network_plugin),
        "externalEtcd": topology.external_etcd,
        "authorities": {"signing": settings.authorities.signing, "trusted": list(settings.authorities.trusted)},
        "keys": {"signing": settings.keys.signing, "trusted": list(settings.keys.trusted)},
        "etcd": {
            "version": settings.etcd.minor,
            "heartbeatMs": settings.etcd.heartbeat_ms,
            "electionMs": settings.etcd.election_ms,
        },
        "loadBalancer": load_balancer(settings) if topology.load_balancer else external_load_balancer(settings),
        "shutdownDelaySeconds": shutdown_delay_seconds(settings.cloud),
        "gracePeriodSeconds": grace_period_seconds(settings.cloud),
        "snapshots": snapshots(topology.snapshots),
    }
    if settings.hosts:
        declared["backupBucket"] = settings.backups.bucket is not None
    return declared


def machine_placements(machines: Sequence[Master | Member]) -> list[Placement]:
    return [{"name": machine.name, "zone": machine.zone} for machine in machines]


def load_balancer(settings: Settings) -> dict[str, Any]:
    check = LOAD_BALANCER[settings.cloud]
    checked_by_agents = settings.load_balancer.probe is not None and settings.cloud is Cloud.AWS
    return {
        **api_access(settings),
        "healthCheck": {
            **({"protocol": "HTTP", "port": AGENT_PORT} if checked_by_agents else {"protocol": "HTTPS"}),
            "path": READINESS_PATH,
            "intervalSeconds": check.interval_seconds,
            "threshold": check.threshold,
        },
    }


def external_load_balancer(settings: Settings) -> dict[str, Any] | None:
    endpoint = settings.load_balancer.endpoint
    return None if endpoint is None else {"endpoint": endpoint}


def api_access(settings: Settings) -> dict[str, Any]:
    cidrs = [str(cidr) for cidr in settings.load_balancer.cidrs]
    return {"public": settings.load_balancer.public, "cidrs": cidrs}


def snapshots(plan: SnapshotPlan) -> dict[str, Any]:

    def seconds(time: timedelta) -> int:
        return int(time.total_seconds())

    return {
        "intervalSeconds": seconds(plan.interval),
        "keptSeconds": max(seconds(tier.keep) for tier in plan.tiers),
        "locked": plan.locked,
    }
