"""The agent's steps on the user's own servers."""

import copy
import socket
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from ipaddress import ip_interface
from pathlib import Path
from typing import Final

from kube_ha.node.backup.bucket_copy import BucketCopy
from kube_ha.node.balancers import haproxy, keepalived
from kube_ha.node.balancers.balancer import Balancer, Haproxy, set_penalties
from kube_ha.node.base.background import Background
from kube_ha.node.base.files import write
from kube_ha.node.base.machine import Machine, Peer, Role
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.parallel import parallel_map
from kube_ha.node.base.step import Context, NotYetError, Step, StepError
from kube_ha.node.base.timeouts import AGENT_PORT, API_PORT
from kube_ha.node.boot import images
from kube_ha.node.boot.host import detect
from kube_ha.node.etcd import volume
from kube_ha.node.etcd.member import Etcd
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.commands import drain_arguments, interface_with, run
from kube_ha.node.hosts.release import HostRole, Release, Roster
from kube_ha.node.hosts.store.service import read_status
from kube_ha.node.kubernetes import containerd
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG, KubectlError, local_kubectl
from kube_ha.node.kubernetes.master import Kubernetes, start_containerd
from kube_ha.node.network.routes import Routes
from kube_ha.node.workers.worker_token import WorkerToken

RESPONSE_SECONDS: Final = 0.3
RANK_SECONDS: Final = 0.5
DRAIN_SECONDS: Final = 300
"""Time for evicting a control plane node's pods. It must be well within the lock's `rolling.LOCK_SECONDS`."""


def adapt(common: Sequence[Step]) -> Iterator[Step]:
    for step in common:
        if isinstance(step, volume.Volume):
            yield from (Store(), HostVolume())
        elif isinstance(step, Etcd):
            yield from (FirstImages(), step)
        elif isinstance(step, Kubernetes):
            # The kubelet and kubeadm use the virtual address, so it must exist before Kubernetes starts.
            yield from (HostBalancer(), step)
        elif not isinstance(step, Routes | WorkerToken):
            yield step
    yield from (BucketCopy(), InPlace())


class Store(Step):
    """Step that reports the health of the embedded store, so that an update never takes the store's quorum."""

    name = "store"

    def run(self, context: Context) -> None:
        """Do not wait. A member with data must start even if the store has no quorum."""

    def tick(self, context: Context) -> str | None:
        problem, thinned = read_status()
        context.warnings.pop("backup-space", None)
        if thinned:
            context.warnings["backup-space"] = (
                f"snapshots were deleted early, because the disk of {layout.STORE} is getting full. Enlarge the disk,"
                " or shorten kube-ha:backups.retention"
            )
        return problem


class HostVolume(volume.Volume):
    """Step that mounts `etcdDevice`, or else a folder. etcd's unit starts only on a mount point."""

    def mount(self, context: Context) -> None:
        target = context.paths.etcd_volume
        if volume.mounted_from(target):
            return
        target.mkdir(parents=True, exist_ok=True)
        if not (device := context.cloud.attach_volume()):
            run("mount", "--bind", target, target)
            return
        label = layout.disk_label(context.machine.uid)
        if not volume.signatures(Path(device)):
            context.log(self.name, f"{device} is blank, so the agent is formatting it")
            run("mkfs.ext4", "-q", "-L", label, "-m", "0", device)
        elif run("blkid", "--probe", "--output=value", "--match-tag=LABEL", device, check=False).strip() != label:
            raise StepError(
                f"{device} holds data that is not this cluster's, and was not changed. Correct `etcdDevice`"
            )
        run("mount", "-t", volume.FILE_SYSTEM, "-o", "noatime", device, target)

    def look(self, context: Context) -> None:
        """Grow only kube-ha's own file system."""
        if context.cloud.attach_volume():
            super().look(context)

    def leave(self, context: Context) -> None:
        """Keep the volume mounted for the next release."""


class FirstImages(Step):
    """Step that imports a new host's images in the background, while etcd and the load balancer start.

    It must follow the `configuration` step, which writes containerd's proxy settings. A failure must not hold up etcd,
    so it is only logged. The `kubernetes` step waits for the import, repeats it if necessary, and reports its errors.
    """

    name = "images"

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        if (context.paths.root / containerd.CONFIGURATION.lstrip("/")).exists():
            return
        with self._logging_errors(context):
            start_containerd(context, detect(context.paths.root))
            threading.Thread(target=self._import, args=(context,), name=self.name, daemon=True).start()

    def _import(self, context: Context) -> None:
        with self._logging_errors(context):
            images.import_missing(context)

    @contextmanager
    def _logging_errors(self, context: Context) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            context.log(self.name, f"the import is postponed until Kubernetes starts: {describe_error(error)}")


class HostBalancer(Balancer):
    """Step that runs HAProxy and Keepalived on a control plane node.

    It follows the roster at once. Otherwise a new host would get no advertisements, and would also take the address.
    """

    def __init__(self) -> None:
        super().__init__()
        self._peers: tuple[Peer, ...] = ()
        self._had_backend = False
        self._ranking: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.balancing is not None

    def run(self, context: Context) -> None:
        # No API server is ready yet in a new cluster.
        with suppress(NotYetError):
            self._configure(context)

    def tick(self, context: Context) -> str | None:
        if control_plane_peers() != self._peers:
            self._configure(context)
        return super().tick(context)

    def _rank(self, context: Context, *, has_backend: bool) -> None:
        # On a host that is cut off, the main loop waits for the timeouts of etcd and the store.
        self._ranking = self._ranking or Background(context, self.name, lambda: self.rank(context), RANK_SECONDS)
        self._ranking.start()

    def rank(self, context: Context) -> None:
        """Lower this host's priority while it has no backend, and release the address if it is cut off.

        A host that can send but not receive keeps advertising, so no other host would take over.
        """
        try:
            has_backend = bool(Haproxy(context).up())
        except OSError:
            return  # Keepalived notices a stopped proxy by itself.
        self._had_backend |= has_backend
        others = [peer.address for peer in self._peers if peer.address != context.machine.address]
        if self._had_backend and not has_backend and others and not any(parallel_map(responds, others)):
            set_penalties(context, keepalived.FAULT_PENALTIES)
        else:
            set_penalties(context, 0 if has_backend else 1)

    def _configure(self, context: Context) -> None:
        machine, self._peers = context.machine, control_plane_peers()
        assert machine.balancing is not None  # noqa: S101 - by `applies`
        interface = interface_with(machine.address)["ifname"]
        changes = {"masters": self._peers, "balancers": self._peers, "interface": interface}
        current = copy.copy(context)
        current.machine = machine.model_copy(update={"balancing": machine.balancing.model_copy(update=changes)})
        self._front = None
        try:
            super().run(current)
        except StepError:
            self._peers = ()
            raise


def responds(address: str) -> bool:
    """Return whether packets from a host arrive here. A refused connection also shows that."""
    try:
        socket.create_connection((address, AGENT_PORT), timeout=RESPONSE_SECONDS).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return True


def control_plane_peers() -> tuple[Peer, ...]:
    roster = Roster.read()
    hosts = (host for host in (*roster.hosts, *roster.leaving) if host.role is HostRole.CONTROL_PLANE)
    return tuple(Peer(name=host.name, zone="", address=host.address) for host in hosts)


class InPlace(Step):
    """Step that prepares a control plane node for a switch of release. As the last step, it leaves first.

    Applications keep running, except before a reboot or a change of Kubernetes' minor version.
    """

    name = "in-place"

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        if (marker := cordon_marker(context)).exists():
            local_kubectl(context)("uncordon", context.machine.name)
            marker.unlink()

    def leave(self, context: Context) -> None:
        machine = context.machine
        if must_drain(context):
            try:
                self._drain(context)
            except (KubectlError, StepError) as error:
                context.log(self.name, f"continuing with pods that were not evicted: {error}")
        if machine.balancing:
            context.services.stop(keepalived.UNIT)
            context.services.stop(haproxy.UNIT)
            # Keepalived's unit leaves the address on `lo`, where this host's own clients would no longer be served.
            run("ip", "address", "flush", "dev", "lo", "to", ip_interface(machine.balancing.virtual_address).ip)

    def _drain(self, context: Context) -> None:
        name = context.machine.name
        if not (local_kubectl(context).get("node", name) or {}).get("spec", {}).get("unschedulable"):
            write(cordon_marker(context), b"")
        context.log(self.name, "evicting this node's pods")
        server = (f"--kubeconfig=/{KUBECONFIG}", f"--server=https://{context.machine.address}:{API_PORT}")
        run("kubectl", *server, *drain_arguments(name, DRAIN_SECONDS), timeout=DRAIN_SECONDS + 30)


def cordon_marker(context: Context) -> Path:
    """Return the file that exists while kube-ha, and not the user, has cordoned this node."""
    return context.paths.state / "cordoned"


def must_drain(context: Context) -> bool:
    instance = context.instance
    if not instance.is_outdated:
        return True
    following = Release.read(layout.RELEASES / instance.desired_template).machine or context.machine
    return len({machine.kubernetes.version.split(".")[1] for machine in (context.machine, following)}) > 1
