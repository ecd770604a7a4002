"""A self-managed control plane on this machine, with everything that one in a cloud has."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

import pulumi

from kube_ha.components.base import ControlPlaneArgs
from kube_ha.components.local.self_managed import addresses
from kube_ha.components.local.self_managed.backups import Backups, BackupsArgs, Upload
from kube_ha.components.local.self_managed.load_balancer import LoadBalancer, LoadBalancerArgs
from kube_ha.components.local.self_managed.machines import MachineGroup, MachineGroupArgs, Slot
from kube_ha.components.local.self_managed.network import Network, NetworkArgs
from kube_ha.components.local.self_managed.secrets import Secrets, SecretsArgs
from kube_ha.components.local.self_managed.workers import Workers, WorkersArgs
from kube_ha.components.self_managed import SelfManaged
from kube_ha.control_plane import getting, machine_document, machine_groups
from kube_ha.control_plane.machine_document import Identity, document
from kube_ha.local.provider import resources as local
from kube_ha.node.agent.base.files import sha256_of
from kube_ha.node.boot import bundle, cloud_init, size
from kube_ha.node.boot.machine import Balancing, Peer, Proxy, Role
from kube_ha.node.health import API_PORT
from kube_ha.releases import NEWEST, NEWEST_ETCD
from kube_ha.toolchain import artifacts, cache, debian_nginx, envoy, versions
from kube_ha.toolchain.image import build, catalogue

READY_SECONDS = 600
"""How long `up` waits for the machines; a cold start takes well under a minute, a roll of all machines several."""
WORKER_SECONDS = 180
"""And for each worker: they roll one after the other, and the pods of each may take 90 s to leave."""


class ControlPlane(SelfManaged):
    """Network, keys, bucket, machines, balancers; done when the API answers."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(name, args, opts)
        self.addresses = addresses.plan(self.settings.network.cidr, self.topology)
        self.members_at = self.addresses.machines
        self.host = self.settings.load_balancer.endpoint or f"{self.addresses.endpoint_address}:{API_PORT}"
        version, etcd = self.settings.kubernetes_version, self.settings.etcd.version
        node = built(version, etcd)
        self.image = node.image
        # No worker runs etcd: another version of it leaves them alone.
        of_workers = args.workers_version or version, NEWEST_ETCD
        self.workers_image = node.image if of_workers == (version, etcd) else built(*of_workers).image
        self.libraries = node.named("agent-libraries")
        self.agent = bundle.build(cache.root() / "agent")
        self.of_balancers = of_balancers(self.settings.load_balancer.kind)
        self.of_masters = self.probe_files()

        self.network = Network(
            name, NetworkArgs(cidr=str(self.settings.network.cidr), zones=self.topology.zones), opts=self.child
        )
        self.create_pki()
        secrets = Secrets(
            name,
            SecretsArgs(network=self.network.id, values=self.pki.secrets, external_etcd=self.topology.external_etcd),
            opts=self.child,
        )
        self.store = Backups(name, BackupsArgs(network=self.network.id, uploads=self.uploads()), opts=self.child)
        self.needs = [secrets, *self.store.uploads]

        plane = [self.group(group) for group in machine_groups.groups(self.topology)]
        workers = self.workers(plane).groups
        groups = [*plane, *self.balancer_groups(), *workers]
        ready = local.Readiness(
            name,
            local.ReadinessArgs(
                network=self.network.id,
                machines=[machine for group in groups for machine in group.machines],
                templates={group.name: group.template for group in groups},
                timeout_seconds=READY_SECONDS + WORKER_SECONDS * sum(len(group.machines) for group in workers),
            ),
            # Destroying begins with it: protected, it refuses before a machine or a key is gone, also where nobody
            # previews.
            opts=pulumi.ResourceOptions(parent=self, depends_on=[*groups, self.pki], protect=True),
        )

        # The endpoint and the kubeconfig resolve only once the API answers.
        self.finish(ready.network.apply(lambda _: self.host), self.store.url)

    def attachments(self) -> Mapping[str, Any]:
        return {"cluster_name": self.name, "network_id": self.network.id, "bucket_name": self.store.bucket}

    def uploads(self) -> Mapping[str, Upload]:
        """A machine's downloads, by key in the bucket: the agent, the cluster's size, and what the image lacks."""
        known = self.size_file()
        return {
            self.libraries.key: Upload(self.libraries.source, self.libraries.sha256),
            self.agent.key: Upload(self.agent.file, self.agent.sha256),
            size.KEY: Upload(known, sha256_of(known)),
            **{file.key: Upload(file.source, file.sha256) for file in (*self.of_balancers, *self.of_masters)},
        }

    def group(self, group: machine_groups.Group) -> MachineGroup:
        """A group of masters or members at the addresses that are reserved for them."""
        reserved = self.addresses.machines
        return MachineGroup(
            f"{self.name}-{group.name}",
            MachineGroupArgs(
                network=self.network.id,
                role=group.role,
                image=self.image,
                user_data=self.user_data(group.identity(reserved)),
                slots=[Slot(machine=one.name, zone=one.zone, address=reserved[one.name]) for one in group.machines],
                durable=group.durable,
                needs=self.needs,
            ),
            opts=self.child,
        )

    def balancer_groups(self) -> Iterable[MachineGroup]:
        """None in development, whose only master is the endpoint, and none where a team has its own."""
        if self.addresses.virtual is None:
            return
        balancing = Balancing(
            virtual_address=self.addresses.virtual,
            masters=tuple(
                Peer(name=master.name, zone=master.zone, address=self.addresses.machines[master.name])
                for master in self.topology.masters
            ),
            balancers=tuple(
                Peer(name=balancer.name, zone=balancer.zone, address=balancer.address)
                for balancer in self.addresses.balancers
            ),
            proxy=self.settings.load_balancer.kind,
        )
        balancer = LoadBalancer(
            f"{self.name}-balancers",
            LoadBalancerArgs(
                network=self.network.id,
                image=built(versions.KUBERNETES).image,
                proxy=balancing.proxy,
                balancers=self.addresses.balancers,
                user_data=self.user_data(Identity(role=Role.BALANCER), balancing),
                needs=self.needs,
            ),
            opts=self.child,
        )
        yield balancer.group

    def workers(self, plane: Sequence[MachineGroup]) -> Workers:
        """Groups of workers, if the stack has any, and what every worker joins with."""
        return Workers(
            self.name,
            WorkersArgs(
                network=self.network.id,
                image=self.workers_image,
                settings=self.settings,
                endpoint=self.host,
                authorities=self.pki.authorities["kubernetes-ca"].trusted,
                machines=addresses.workers(self.settings.network.cidr, self.topology.zones, self.settings.workers),
                control_plane=plane,
            ),
            opts=self.child,
        )

    def user_data(self, identity: Identity, balancing: Balancing | None = None) -> pulumi.Output[str]:
        """The cloud-init of a machine; known once the cluster's uid is."""
        agent = cloud_init.AgentSource(
            bundle_key=self.agent.key,
            bundle_sha256=self.agent.sha256,
            libraries_key=self.libraries.key,
            libraries_sha256=self.libraries.sha256,
        )

        def render(uid: str) -> str:
            cluster = self.describe(uid, self.name, self.host, [self.host.partition(":")[0]])
            of_role = {Role.BALANCER: self.of_balancers, Role.MASTER: self.of_masters}
            files = map(machine_document.artifact, of_role.get(identity.role, ()))
            return cloud_init.render(document(cluster, identity, files, balancing), agent)

        return self.pki.uid.apply(render)


def of_balancers(proxy: Proxy) -> Sequence[artifacts.Artifact]:
    """The files that load balancers need and their image lacks.

    Raises:
        RunError: it can be had in no way; says what was tried.
    """
    if proxy is Proxy.HAPROXY:
        return ()
    with getting.shown():
        return envoy.build() if proxy is Proxy.ENVOY else debian_nginx.build()


def built(kubernetes: str, etcd: str = NEWEST_ETCD) -> artifacts.Artifacts:
    """Return the machine image and its files for a Kubernetes and an etcd version. An update builds what is missing.

    Raises:
        RunError: the build failed.
    """
    with getting.shown(), versions.of(kubernetes, etcd):
        if versions.chosen.get() == NEWEST:
            with suppress(artifacts.MissingArtifactsError):
                return artifacts.load()
        if getting.needs_files():
            return build.provide()
        libraries = artifacts.planned(artifacts.AGENT_LIBRARIES, catalogue.LIBRARIES, catalogue.EVERY)
        return build.there() or artifacts.Artifacts(image=artifacts.NOT_DOWNLOADED, artifacts=(libraries,))
