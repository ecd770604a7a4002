"""Self-managed control plane on this host, with the same parts as a control plane in a cloud."""

import json
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

import pulumi

from kube_ha.components.base import ControlPlaneArgs
from kube_ha.components.local.self_managed import addresses
from kube_ha.components.local.self_managed.backups import Backups, BackupsArgs, Upload
from kube_ha.components.local.self_managed.load_balancer import LoadBalancer, LoadBalancerArgs
from kube_ha.components.local.self_managed.machines import MEMORY_MB, MachineGroup, MachineGroupArgs, Slot
from kube_ha.components.local.self_managed.network import Network, NetworkArgs
from kube_ha.components.local.self_managed.secrets import Secrets, SecretsArgs
from kube_ha.components.local.self_managed.workers import Workers, WorkersArgs
from kube_ha.components.running_cluster import DECLARATION
from kube_ha.components.self_managed import SelfManaged
from kube_ha.components.waiting import after
from kube_ha.control_plane import downloads, machine_document, machine_groups, machine_progress
from kube_ha.control_plane.machine_document import Identity, document
from kube_ha.control_plane.published_programs import Programs
from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import Client, CloudRefusalError, UnreachableError
from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.local.cloud.specs import WORKER
from kube_ha.local.provider import progress
from kube_ha.local.provider import resources as local
from kube_ha.local.workstation_check import network_policies
from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.files import sha256_of
from kube_ha.node.base.machine import Balancing, Peer, Proxy, Role
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.boot import cloud_init
from kube_ha.releases import NEWEST, NEWEST_ETCD, release
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.settings.versions.kubernetes_version import VERSION, WORKERS, minor
from kube_ha.toolchain import cache
from kube_ha.toolchain.debian import debian_nginx
from kube_ha.toolchain.image import build, catalogue
from kube_ha.toolchain.machines import artifacts, bundle, envoy
from kube_ha.toolchain.tools import versions

READY_SECONDS = 600
"""Time that `pulumi up` waits for a control plane of up to four machines to become ready.

A new cluster needs under a minute, and a rolling update needs several minutes.
"""
MACHINE_SECONDS = 150
"""Time per machine that `pulumi up` waits for a larger control plane, whose machines are replaced one at a time."""
WORKER_SECONDS = 180
"""Extra time per worker that `pulumi up` waits for the cluster to become ready.

Workers are replaced one at a time, and draining each worker can take 90 s.
"""

MEMORY_MB_PER_NODE: Final = {Role.MASTER: 4, Role.MEMBER: 1}
"""Amount by which a machine's memory limit grows for each node in `expectedNodes`."""


class ControlPlane(SelfManaged):
    """A control plane on this host, with its network, keys, bucket, machines and load balancers.

    Creation completes when the API server responds.
    """

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(name, args, opts)
        self.addresses = addresses.plan(self.settings.network.cidr, self.topology)
        self.member_addresses = self.addresses.machines
        self.host = self.settings.load_balancer.endpoint or f"{self.addresses.endpoint_address}:{API_PORT}"
        version, etcd = self.settings.kubernetes_version, self.settings.etcd.version
        # Workers do not run etcd, so a change of the etcd version must not change their image.
        worker_versions = args.workers_version or version, NEWEST_ETCD
        with self.versions.selected():
            node = image_artifacts(version, etcd)
            is_shared = release(*worker_versions) == release(version, etcd)
            self.image, self.workers_image = (
                node.image,
                (node if is_shared else image_artifacts(*worker_versions)).image,
            )
        self.check_kernel()
        self.libraries = node.named("agent-libraries")
        self.agent = bundle.build(cache.root() / "agent", cloud="local", libraries=self.libraries.key)
        self.own_programs: Programs = Programs(self.agent, bundle.build_worker(cache.root() / "agent", "local"))
        self.balancer_files = load_balancer_files(self.settings.load_balancer.kind)
        self.control_plane_files = self.probe_files()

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
        self.program_uploads = self.store.uploads
        self.balancer_count = len(self.addresses.balancers) if self.addresses.virtual else 0

        planned = machine_groups.groups(self.topology)
        if self.downgrades_workers():
            workers = self.create_workers(()).groups
            first = self.wait_for(workers, self.network.id)
            control_plane_groups = [self.create_machine_group(group, first) for group in planned]
        else:
            control_plane_groups = [self.create_machine_group(group) for group in planned]
            workers = self.create_workers(control_plane_groups).groups
        groups = [*control_plane_groups, *self.balancer_groups(), *workers]
        seconds = max(READY_SECONDS, MACHINE_SECONDS * sum(len(group.machines) for group in control_plane_groups))
        ready = local.Readiness(
            name,
            local.ReadinessArgs(
                network=self.network.id,
                machines=[machine for group in groups for machine in group.machines],
                templates={group.name: group.template for group in groups},
                timeout_seconds=seconds + WORKER_SECONDS * sum(len(group.machines) for group in workers),
            ),
            # A destroy deletes this resource first. Protecting it stops the destroy before any machine or key is
            # deleted, even without a preview.
            opts=pulumi.ResourceOptions(parent=self, depends_on=[*groups, self.pki], protect=True),
        )

        # `Readiness` waits only if its inputs change, which they do not after the revert of a failed update.
        finished = self.wait_for(groups, ready.network)
        # Resolve the endpoint and the kubeconfig only after the API responds.
        self.finish(ready.network.apply(lambda _: self.host), self.store.url, finished=finished)

    def wait_for(self, groups: Sequence[MachineGroup], network: pulumi.Output[str]) -> pulumi.Output[bool]:
        machines = [machine for group in groups for machine in group.machines]
        updated = after(network, *(group.template for group in groups))
        return updated.apply(lambda name: self.waiter.until_finished(partial(observe, name, machines)))

    def downgrades_workers(self) -> bool:
        """Return whether the workers must change first, because a kubelet must not be newer than an API server."""
        args, version = self.args, self.settings.kubernetes_version
        # After a failed upgrade, only the declaration has the newer version.
        attempted = json.loads(args.deployed.outputs(DECLARATION, self.name).get("json", "{}")).get(VERSION)
        is_downgrade = any(minor(old) > minor(version) for old in (attempted, args.saved.get(WORKERS)) if old)
        if is_downgrade and not downloads.is_mocked():
            with suppress(CloudRefusalError, UnreachableError):
                # Otherwise the workers cannot be replaced now, and the downgrade may be the repair.
                others = [view for view in Client().machines(network=self.name) if view.role != WORKER]
                return bool(others) and all(view.ready and not is_outdated(view) for view in others)
        return False

    def check_kernel(self) -> None:
        """Refuse a kernel that would ignore NetworkPolicies. The image must exist, because its program decides."""
        is_enforced = self.settings.network_plugin is NetworkPlugin.REFERENCE and self.settings.network_policies
        if is_enforced and not downloads.is_mocked() and (problem := network_policies.kernel_problem()):
            raise pulumi.RunError(f"stack {self.name}:\n{problem}")

    def attachments(self) -> Mapping[str, Any]:
        return {"cluster_name": self.name, "network_id": self.network.id, "bucket_name": self.store.bucket}

    def put_object(self, key: str, content: pulumi.Output[str], opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
        args = local.BucketObjectArgs(bucket=self.store.bucket, key=key, content=content)
        return local.BucketObject(f"{self.name}-{key}", args, opts)

    def get_object(self, bucket: str, key: str) -> bytes | None:
        objects = BucketClient(Client(), pulumi.get_stack(), bucket)
        return objects.get(key)[0] if objects.list(key) else None

    def uploads(self) -> Mapping[str, Upload]:
        size_file = self.size_file()
        return {
            self.libraries.key: Upload(self.libraries.source, self.libraries.sha256),
            **{key: Upload(*file) for key, file in self.own_programs.uploads(self.args.saved).items()},
            size.KEY: Upload(size_file, sha256_of(size_file)),
            **{
                file.key: Upload(file.source, file.sha256) for file in (*self.balancer_files, *self.control_plane_files)
            },
        }

    def create_machine_group(self, group: machine_groups.Group, may_change: pulumi.Input[bool] = True) -> MachineGroup:
        reserved = self.addresses.machines
        memory = self.settings.local_memory
        chosen_mb = (memory.control_plane_mb if group.role is Role.MASTER else memory.etcd_mb) - MEMORY_MB[group.role]
        return MachineGroup(
            f"{self.name}-{group.name}",
            MachineGroupArgs(
                deployed=self.args.deployed,
                network=self.network.id,
                role=group.role,
                image=self.image,
                user_data=after(self.user_data(group.identity(reserved)), may_change),
                slots=[
                    Slot(machine=machine.name, zone=machine.zone, address=reserved[machine.name])
                    for machine in group.machines
                ],
                durable=group.durable,
                more_memory_mb=chosen_mb + MEMORY_MB_PER_NODE[group.role] * (self.settings.expected_nodes or 0),
                volume_mb=self.settings.etcd.volume_gb(self.settings.cloud) * 1024,
                needs=self.needs,
            ),
            opts=self.child,
        )

    def balancer_groups(self) -> Iterable[MachineGroup]:
        """Create and yield the group of load balancer machines.

        Yield nothing if the user supplies the load balancer. Also yield nothing for a single control plane node.
        """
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
                image=image_artifacts(versions.KUBERNETES).image,
                proxy=balancing.proxy,
                balancers=self.addresses.balancers,
                user_data=self.user_data(Identity(role=Role.BALANCER), balancing),
                needs=self.needs,
            ),
            opts=self.child,
        )
        yield balancer.group

    def create_workers(self, control_plane_groups: Sequence[MachineGroup]) -> Workers:
        return Workers(
            self.name,
            WorkersArgs(
                deployed=self.args.deployed,
                network=self.network.id,
                image=self.workers_image,
                settings=self.settings,
                bucket=self.name,
                endpoint=self.host,
                authorities=self.pki.cas["kubernetes-ca"].trusted,
                machines=addresses.workers(self.settings.network.cidr, self.topology.zones, self.settings.workers),
                control_plane=control_plane_groups,
                uploads=self.store.uploads,
            ),
            opts=self.child,
        )

    def user_data(self, identity: Identity, balancing: Balancing | None = None) -> pulumi.Output[str]:
        def render(uid: str) -> str:
            cluster = self.describe(uid, self.name, self.host, [self.host.partition(":")[0]])
            files_by_role = {Role.BALANCER: self.balancer_files, Role.MASTER: self.control_plane_files}
            files = map(machine_document.artifact, files_by_role.get(identity.role, ()))
            return cloud_init.render(document(cluster, identity, files, balancing))

        return self.pki.uid.apply(render)


async def observe(network: str, machines: Sequence[str]) -> machine_progress.Progress:
    try:
        views = Client().machines(network=network)
    except (CloudRefusalError, UnreachableError) as error:
        raise CloudError(str(error)) from None
    templates = {view.group: view.desired_template for view in views}
    return machine_progress.of_machines(progress.pending_machines(machines, views, templates))


def load_balancer_files(proxy: Proxy) -> Sequence[artifacts.Artifact]:
    """Return the extra files needed to run `proxy` on a load balancer machine, such as the Envoy binary.

    HAProxy needs no extra files, because the machine image contains HAProxy.

    Raises:
        RunError: The files could not be obtained. The message says what was tried.
    """
    if proxy is Proxy.HAPROXY:
        return ()
    with downloads.show_progress():
        return envoy.build() if proxy is Proxy.ENVOY else debian_nginx.build()


def image_artifacts(kubernetes: str, etcd: str = NEWEST_ETCD) -> artifacts.Artifacts:
    """Return the machine image and its files for the given Kubernetes and etcd versions.

    `pulumi up` builds any files that are missing.

    Raises:
        RunError: The build failed.
    """
    with downloads.show_progress(), versions.use_release(kubernetes, etcd):
        if versions.selected_release.get() == NEWEST:
            with suppress(artifacts.MissingArtifactsError):
                # The file may be from a kube-ha release with other defaults.
                if artifacts.has_selected_versions(built := artifacts.load()):
                    return built
        if downloads.needs_files():
            return build.install_and_build()
        libraries = artifacts.planned(artifacts.AGENT_LIBRARIES, catalogue.LIBRARIES, catalogue.ALL_ROLES)
        return build.find_existing_build() or artifacts.Artifacts(
            image=artifacts.NOT_DOWNLOADED, artifacts=(libraries,)
        )
