"""Build machine documents from the settings and the topology. Every cloud passes them to machines as user data."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from kube_ha.control_plane.scenarios import SnapshotPlan
from kube_ha.control_plane.topology import Topology
from kube_ha.node.boot.machine import (
    Artifact,
    Authorities,
    Balancing,
    Etcd,
    Kubernetes,
    Machine,
    Oidc,
    Peer,
    Retention,
    Role,
    Snapshots,
)
from kube_ha.node.boot.size import Size
from kube_ha.releases import NEWEST
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.settings.stack import Settings
from kube_ha.toolchain import artifacts


@dataclass(frozen=True, kw_only=True)
class Cluster:
    """The part of the document that all machines of a control plane share."""

    name: str
    """Name of the stack."""
    uid: str
    bucket: str
    endpoint: str
    """host:port of the API."""
    certificate_names: tuple[str, ...]
    """DNS names and IP addresses that clients use for the API server, in addition to each node's own."""
    member_addresses: Mapping[str, str]
    settings: Settings
    topology: Topology


@dataclass(frozen=True, kw_only=True)
class Identity:
    """A machine's identity. `name`, `zone` and `address` are empty in a group of several: the cloud sets them."""

    role: Role
    name: str = ""
    zone: str = ""
    address: str = ""


def document(
    cluster: Cluster, identity: Identity, artifacts: Iterable[Artifact], balancing: Balancing | None = None
) -> Machine:
    settings, topology = cluster.settings, cluster.topology
    return Machine(
        cloud=settings.cloud,
        cluster=cluster.name,
        uid=cluster.uid,
        bucket=cluster.bucket,
        role=identity.role,
        name=identity.name,
        zone=identity.zone,
        address=identity.address,
        artifacts=tuple(artifacts),
        etcd=Etcd(
            members=tuple(
                Peer(name=member.name, zone=member.zone, address=cluster.member_addresses[member.name])
                for member in topology.members
            ),
            heartbeat_ms=settings.etcd.heartbeat_ms,
            election_ms=settings.etcd.election_ms,
        ),
        kubernetes=Kubernetes(
            version=f"v{version(settings, identity)}",
            endpoint=cluster.endpoint,
            pod_cidr=str(settings.network.pod_cidr),
            service_cidr=str(settings.network.service_cidr),
            masters=len(topology.masters),
            certificate_names=cluster.certificate_names,
            zones=topology.zones,
            pod_network=settings.network_plugin is NetworkPlugin.REFERENCE,
            network_policies=settings.network_policies,
            metrics_server=settings.add_ons.metrics_server,
            storage=settings.add_ons.storage,
            pod_identity=settings.add_ons.pod_identity,
            load_balancers=settings.add_ons.load_balancers,
            autoscaler=settings.add_ons.autoscaler,
            oidc=oidc(settings),
        ),
        authorities=authorities(settings, identity),
        keys=keys(settings, identity),
        balancing=balancing,
        snapshots=snapshots(topology.snapshots, changes=settings.etcd.changes),
    )


def artifact(file: artifacts.Artifact) -> Artifact:
    return Artifact(name=file.name, key=file.key, sha256=file.sha256, path=file.path, executable=file.executable)


def version(settings: Settings, identity: Identity) -> str:
    """Return a machine's Kubernetes version. Load balancers ignore the setting, so an upgrade does not replace them."""
    return NEWEST.kubernetes if identity.role is Role.BALANCER else settings.kubernetes_version


def size(settings: Settings, topology: Topology, addresses: Mapping[str, str]) -> Size:
    """Return the cluster size that machines read. `addresses` maps member names to reserved addresses."""
    return Size(
        masters=len(topology.masters),
        members={member.name: addresses[member.name] for member in topology.members},
        etcd=settings.etcd.version,
    )


def authorities(settings: Settings, identity: Identity) -> Authorities:
    """Return the CA generations. Load balancers have no certificates, so a rotation does not replace them."""
    generations = AuthoritySettings() if identity.role is Role.BALANCER else settings.authorities
    return Authorities(signing=generations.signing, trusted=generations.trusted)


def keys(settings: Settings, identity: Identity) -> Authorities:
    """Return the key generations. Only control plane nodes hold these keys, so a rotation replaces only them."""
    generations = settings.keys if identity.role is Role.MASTER else AuthoritySettings()
    return Authorities(signing=generations.signing, trusted=generations.trusted)


def oidc(settings: Settings) -> Oidc | None:
    provider = settings.authentication.oidc
    return None if provider is None else Oidc.model_validate(provider.model_dump())


def snapshots(plan: SnapshotPlan, *, changes: bool) -> Snapshots:
    return Snapshots(
        interval_seconds=int(plan.interval.total_seconds()),
        keep=tuple(
            Retention(every_seconds=int(tier.every.total_seconds()), for_seconds=int(tier.keep.total_seconds()))
            for tier in plan.tiers
        ),
        locked=plan.locked,
        changes=changes,
    )
