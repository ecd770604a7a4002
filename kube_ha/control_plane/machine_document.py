"""From settings and topology to the machine documents that every cloud's user data carries. Pure."""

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
    """Of the stack."""
    uid: str
    bucket: str
    endpoint: str
    """host:port of the API."""
    certificate_names: tuple[str, ...]
    """Names and addresses under which clients reach the API server, beside each master's own."""
    member_addresses: Mapping[str, str]
    """Member name → the address reserved for it."""
    settings: Settings
    topology: Topology


@dataclass(frozen=True, kw_only=True)
class Identity:
    """A machine's identity. A machine of a group of many leaves `name`, `zone` and `address` to its cloud: empty."""

    role: Role
    name: str = ""
    zone: str = ""
    address: str = ""


def document(
    cluster: Cluster, identity: Identity, artifacts: Iterable[Artifact], balancing: Balancing | None = None
) -> Machine:
    """The document of one machine, or of all machines of a group."""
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
    """A file of the toolchain's as machines that fetch it know it."""
    return Artifact(name=file.name, key=file.key, sha256=file.sha256, path=file.path, executable=file.executable)


def version(settings: Settings, identity: Identity) -> str:
    """Of Kubernetes, of which a balancer has nothing: an upgrade leaves it alone."""
    return NEWEST.kubernetes if identity.role is Role.BALANCER else settings.kubernetes_version


def size(settings: Settings, topology: Topology, addresses: Mapping[str, str]) -> Size:
    """The stack's size, for its machines; `addresses` are those reserved for members, by name."""
    return Size(
        masters=len(topology.masters),
        members={member.name: addresses[member.name] for member in topology.members},
        etcd=settings.etcd.version,
    )


def authorities(settings: Settings, identity: Identity) -> Authorities:
    """Those of the settings. A balancer holds no certificate, so a rotation leaves it alone."""
    given = AuthoritySettings() if identity.role is Role.BALANCER else settings.authorities
    return Authorities(signing=given.signing, trusted=given.trusted)


def keys(settings: Settings, identity: Identity) -> Authorities:
    """Those of the settings. Only masters hold such keys, so a rotation leaves all other machines alone."""
    given = settings.keys if identity.role is Role.MASTER else AuthoritySettings()
    return Authorities(signing=given.signing, trusted=given.trusted)


def oidc(settings: Settings) -> Oidc | None:
    """The users' identity provider, as the agent reads it."""
    given = settings.authentication.oidc
    return None if given is None else Oidc.model_validate(given.model_dump())


def snapshots(plan: SnapshotPlan, *, changes: bool) -> Snapshots:
    """The scenario's snapshot plan, in seconds."""
    return Snapshots(
        interval_seconds=int(plan.interval.total_seconds()),
        keep=tuple(
            Retention(every_seconds=int(tier.every.total_seconds()), for_seconds=int(tier.keep.total_seconds()))
            for tier in plan.tiers
        ),
        locked=plan.locked,
        changes=changes,
    )
