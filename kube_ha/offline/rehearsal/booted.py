"""The life of a stack whose machines really boot: what there is to see of them between the engine's steps."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, Final

from kube_ha.cli import worker as workers
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud, Management
from kube_ha.control_plane.topology import Topology
from kube_ha.offline.images import ebs
from kube_ha.offline.plugins.aws.connection import ENDPOINT_VARIABLE, Aws
from kube_ha.offline.rehearsal import coverage, drilled, self_managed_aws
from kube_ha.offline.rehearsal.application import Application
from kube_ha.offline.rehearsal.engine import Engine, Outcome
from kube_ha.offline.rehearsal.life import Life, Step
from kube_ha.offline.rehearsal.project import Project
from kube_ha.offline.rehearsal.region import sandbox, worker
from kube_ha.offline.rehearsal.region.cluster import BOOT_SECONDS, Cluster
from kube_ha.offline.rehearsal.region.loop import Region
from kube_ha.offline.rehearsal.scene import RehearsalError
from kube_ha.offline.rehearsal.self_managed_aws import SelfManagedAws
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.image import stock
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.versions import tool

STEADY_SECONDS: Final = 15.0
"""How long a member is watched after its network was configured anew: its agent looks every few seconds."""

SYSTEM: Final = ("dnsmasq", "haproxy", "iproute2", "mmdebstrap", "nftables", "systemd-nspawn", "util-linux")
"""Tools of the table of versions that a region runs on."""

FAULTS: Final = ("zone-silent", "master-power-off")
"""The faults made by EC2's API: a network ACL cuts a zone, and an instance is stopped."""

WORKERS: Final = [{"name": "general", "count": 1}]
"""A group for a stack that has none."""

CROWD: Final = 4
"""Control plane machines per processor from which a group of workers is too much: with it, API servers time out and
controllers lose their leases."""

DATA: Final = "written-before"
"""A ConfigMap that has to outlive machines."""


def prepare(stack: str, settings: Settings) -> None:
    """Make what needs the world: within its region a rehearsal reaches nothing.

    Raises:
        RefusedError: there is nothing to boot, or not here.
        WayError: something that it takes can be had in no way.
    """
    if (settings.cloud, settings.control_plane) != (Cloud.AWS, Management.SELF_MANAGED):
        raise RefusedError(
            f"stack {stack}: its machines are its cloud's own; BOOT=1 accepts self-managed stacks on AWS"
        )
    if os.geteuid() != 0:
        raise RefusedError("machines boot in namespaces of their own, which needs root: run as root")
    installer = Installer()
    for needed in map(tool, SYSTEM):
        installer.install(needed)
    self_managed_aws.prepare()
    ebs.build(stock.build() / "root")


@contextmanager
def life(project: Project, scene: SelfManagedAws) -> Iterator["BootedLife"]:
    """The life of a stack on an emulated AWS, with a region in which its machines run."""
    settings = scene.settings
    network = str(settings.network.cidr.network_address).rpartition(".")[0]
    folder = project.folder / "region"
    folder.mkdir()
    crowded = no_room(settings.topology, len(os.sched_getaffinity(0)))
    scene.not_enforced = (*coverage.NOT_BOOTED, *([crowded] if crowded else []))
    # Machines that boot take their time: those that there are will do.
    group = {} if settings.workers or crowded else {"workers": WORKERS}
    scene.changes = {"etcd": self_managed_aws.SLOWER_ETCD, **group}
    sandbox.weigh_cloud(settings.topology.machines + 2)  # a worker and its successor
    emulator = scene.environment[ENDPOINT_VARIABLE].removeprefix("http://")
    region = Region(scene.aws, emulator, network, folder=folder, image=stock.build(), label=sandbox.label())
    try:
        sandbox.name(region.resolver)
        yield BootedLife(Engine(project, scene.environment), scene, region, settings.topology, grouped=not crowded)
    finally:
        region.close()


def no_room(topology: Topology, processors: int) -> str:
    """Why a group of workers is not tested on this host; empty where it is."""
    if topology.machines < CROWD * processors:
        return ""
    return (
        f"a group of workers and their volumes: beside {topology.machines} machines that takes "
        f"{topology.machines // CROWD + 1} processors, and this host has {processors}"
    )


class BootedLife(Life):
    """Looks at the machines between the engine's steps."""

    def __init__(
        self, engine: Engine, scene: SelfManagedAws, region: Region, topology: Topology, *, grouped: bool
    ) -> None:
        super().__init__(engine, scene)
        self.region, self.topology, self.grouped = region, topology, grouped
        self.aws = scene.aws
        kubeconfig = engine.project.folder / "kubeconfig"
        kubeconfig.touch(mode=0o600)
        self.kubeconfig, self.kubectl = kubeconfig, Kubectl(str(kubeconfig))
        self.cluster = Cluster(region, self.kubectl)
        self.took: dict[str, float] = {}
        """Instance → seconds from its power to its Node's being Ready."""

    def between(self, title: str) -> Iterator[Step]:
        steps: Mapping[str, tuple[Callable[[], Step], ...]] = {
            "create": (self.nodes, self.replacement, self.network, self.worker, *self.drills),
            "change": (self.rolled, self.group) if self.grouped else (self.rolled,),
            "destroy": (self.gone,),
        }
        yield from (step() for step in steps.get(title, ()))

    def still_there(self, before: set[str]) -> None:
        """They replace themselves, and may begin at once: `rolled` looks at it."""

    @property
    def drills(self) -> Sequence[Callable[[], Step]]:
        """One control plane node has no failover."""
        return [partial(self.drill, fault) for fault in FAULTS] if len(self.topology.masters) > 1 else ()

    def drill(self, fault: str) -> Step:
        """A fault by EC2's API, under the drills' load and by their verdict."""
        begun, folder, stack = time.monotonic(), self.engine.project.folder, self.engine.project.stack
        inventory = folder / "inventory.yaml"
        inventory.write_text(json.dumps({"cloud": "aws", "region": self.aws.region, "cluster": stack}))
        where = [f"--kubeconfig={self.kubeconfig}", f"--inventory={inventory}", f"--harm={stack}"]
        what = [f"--fault={fault}", f"--pace={drilled.PACE}", f"--output={folder / fault}"]
        command = [sys.executable, "-m", "kube_ha.drills", "run", *where, *what]
        # A drill asks the emulator, regardless of this desk's login.
        account = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "emulated")
        emulator = {"AWS_ENDPOINT_URL": self.scene.environment[ENDPOINT_VARIABLE], "AWS_EC2_METADATA_DISABLED": "true"}
        env = {**self.engine.env, **account, **emulator}

        def attempt() -> subprocess.CompletedProcess[str]:
            self.cluster.wait("all control plane machines are ready for a drill", self.all_ready)
            program = self.engine.project.program
            return subprocess.run(command, cwd=program, env=env, capture_output=True, text=True, check=False)

        done = drilled.finished(attempt, fault, folder / fault)
        if not drilled.held(fault, folder / fault):
            raise RehearsalError(f"drill {fault} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return seen(f"drill {fault}", begun, "no write lost, full redundancy restored; times are not judged")

    def all_ready(self) -> bool:
        """Whether the agents of all control plane machines say so."""
        machines = [machine for machine in list(self.region.machines.values()) if not machine.instance.worker]
        return sum(self.cluster.status(one).startswith("ready:") for one in machines) == self.topology.machines

    def nodes(self) -> Step:
        """All Nodes are Ready, for the administrator whom the stack made."""
        begun = time.monotonic()
        self.kubeconfig.write_text(self.engine.outputs()["kubeconfig"])
        took = self.wait_for_nodes("all Nodes Ready", set())
        return seen("nodes", begun, f"{len(took)} Ready; from power to Ready: {listed(took)}")

    def wait_for_nodes(self, what: str, gone: set[str], seconds: float = BOOT_SECONDS) -> Mapping[str, float]:
        """Wait until every master is a Ready Node, and no instance of `gone` is left; new master → seconds."""
        before = set(self.took) | gone

        def all_ready() -> bool:
            ready = {one: after for one, after in self.cluster.ready().items() if one in self.machines(worker=False)}
            self.took = {**ready, **self.took}
            return len(ready) == len(self.topology.masters) and not gone & (set(ready) | set(self.region.machines))

        self.cluster.wait(what, all_ready, seconds)
        return {one: after for one, after in self.took.items() if one not in before}

    def worker(self) -> Step:
        """A machine with the cloud-init of `make worker` joins, and leaves again."""
        begun = time.monotonic()
        text = workers.user_data(self.engine, self.topology.zones[0], worker.kind())
        desk = self.region.machines[next(iter(self.machines(worker=False)))]
        with worker.started(self.aws, desk, text) as identity:
            self.cluster.wait("a worker is a Ready Node", lambda: identity in self.cluster.ready())
            after = time.monotonic() - self.region.machines[identity].begun
            self.kubectl.run("delete", "node", self.cluster.nodes()[identity]["metadata"]["name"])
        return seen(
            "worker", begun, f"{identity} joined with the cloud-init of `make worker`: Ready after {after:.0f} s"
        )

    def group(self) -> Step:
        """A group's workers end, gracefully and by a loss of power, and a pod has its data on each successor; a worker
        outlives its Node."""
        begun = time.monotonic()
        application = Application(self.cluster, self.aws)
        self.cluster.wait("a pod with a volume runs on a worker", lambda: application.runs_on() != "")
        says = [f"a pod with an EBS volume ran after {time.monotonic() - begun:.0f} s"]
        application.write(DATA)
        for how, end in (("drained", self.end), ("without power", self.cut_power)):
            identity, ended = application.runs_on(), time.monotonic()
            end(identity)
            self.cluster.wait(f"the pod runs elsewhere than on {identity}", partial(application.left, identity))
            successor = application.runs_on()
            says.append(f"{identity} {how}: its pod runs on {successor} after {time.monotonic() - ended:.0f} s")
            if (found := application.read()) != DATA:
                raise RehearsalError(f"the volume on {successor} has {found!r}, not what was written before")
        self.cluster.wait(f"{successor} tells its group that its Node is Ready", lambda: self.in_service(successor))
        application.grow()
        application.remove()
        deleted = self.cluster.nodes()[successor]["metadata"]
        self.kubectl.run("delete", "node", deleted["name"])
        self.cluster.wait("a worker has a Node again", lambda: self.has_another_node(successor, deleted))
        return seen("group", begun, "; ".join(says))

    def in_service(self, identity: str) -> bool:
        """Whether no lifecycle hook holds an instance."""
        found = self.aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[identity])
        return [one["LifecycleState"] for one in found["AutoScalingInstances"]] == ["InService"]

    def end(self, identity: str) -> None:
        """Have a worker's group end it. Without a word from the worker it would wait for longer than this."""
        request = {"InstanceId": identity, "ShouldDecrementDesiredCapacity": False}
        self.aws("autoscaling", "terminate_instance_in_auto_scaling_group", **request)
        self.cluster.wait("a worker is drained", lambda: identity not in self.region.machines)

    def cut_power(self, identity: str) -> None:
        """Have a machine die."""
        self.region.machines[identity].cut_power()

    def has_another_node(self, identity: str, before: Mapping[str, Any]) -> bool:
        """Whether a machine is Ready as another Node than it was."""
        return identity in self.cluster.ready() and self.cluster.nodes()[identity]["metadata"]["uid"] != before["uid"]

    def machines(self, *, worker: bool) -> set[str]:
        """Instances that are workers, or those that are not."""
        return {one for one, machine in self.region.machines.items() if machine.instance.worker is worker}

    def network(self) -> Step:
        """Debian's own network service is configured anew, as by an update of its package, and no member is lost."""
        begun = time.monotonic()
        before, nodes = self.machines(worker=False), set(self.cluster.ready())
        for machine in map(self.region.machines.__getitem__, before):
            # In a container the agent has made /sys writable, and networkd would wait for udev for ever.
            machine.run("mount", "-o", "remount,bind,ro", "/sys")
            machine.run("systemctl", "restart", "systemd-networkd")
            machine.run("netplan", "apply")
        time.sleep(STEADY_SECONDS)
        self.cluster.wait("all Nodes Ready after `netplan apply`", lambda: nodes <= set(self.cluster.ready()))
        return seen("netplan apply", begun, f"all have their addresses, and serve: {len(before)}")

    def replacement(self) -> Step:
        """A terminated instance comes back by its group, with its volume and all that was written."""
        begun = time.monotonic()
        self.kubectl.run("create", "configmap", DATA, f"--from-literal=at={begun}")
        written = self.kubectl.get("configmap", DATA)
        identity, machine = next((one, each) for one, each in self.region.machines.items() if each.attached)
        volumes = set(machine.attached)
        self.aws("ec2", "terminate_instances", InstanceIds=[identity])
        took = self.wait_for_nodes(f"a successor of {machine}", {identity})
        # Masters are Ready all the time where etcd has machines of its own.
        self.cluster.wait(
            f"a successor of {machine} has its volumes",
            lambda: any(set(each.attached) == volumes for each in self.region.machines.values()),
        )
        successor = next(each for each in self.region.machines.values() if each.instance.name == machine.instance.name)
        if self.kubectl.get("configmap", DATA)["metadata"]["uid"] != written["metadata"]["uid"]:
            raise RehearsalError(f"{successor} has not what was written before {machine} was terminated")
        says = f"{successor.instance.id} took the place of {identity}, with its volume and data"
        return seen("replacement", begun, f"{says}; from power to Ready: {listed(took)}" if took else says)

    def rolled(self) -> Step:
        """Machines on an older version of their template replace themselves, one after another."""
        begun = time.monotonic()
        before = set(self.outdated())
        wanted = "all machines on their groups' newest template"
        took = self.wait_for_nodes(wanted, before, BOOT_SECONDS * max(len(before), 1))
        # The last one may have been an etcd machine, which is no Node, and which its group lists until it is off.
        self.cluster.wait(wanted, lambda: not self.outdated())
        self.cluster.wait("all control plane machines are ready again", self.all_ready)
        return seen("roll", begun, f"replaced by themselves: {len(before)}; from power to Ready: {listed(took)}")

    def gone(self) -> Step:
        """Nothing is left of the machines: not in the account, and not on this host."""
        begun = time.monotonic()
        self.cluster.wait("machines are gone from this host", lambda: not self.region.remains())
        if left := list(remains(self.aws)):
            raise RehearsalError(f"destroy left in the account: {', '.join(left)}")
        return seen("gone", begun, "no instance, volume, interface, process, mount, namespace or loop device is left")

    def outdated(self) -> list[str]:
        """Instances whose group has a newer template."""
        groups = self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]
        return [
            one["InstanceId"]
            for group in groups
            if "LaunchTemplate" in group  # those of workers have several types
            for one in group["Instances"]
            if one["LaunchTemplate"]["Version"] != group["LaunchTemplate"]["Version"]
        ]


def listed(took: Mapping[str, float]) -> str:
    """Seconds, shortest first."""
    return ", ".join(f"{after:.0f} s" for after in sorted(took.values()))


def seen(title: str, begun: float, says: str) -> Step:
    """A step of machines, without the engine."""
    return Step(title, Outcome("machines", ok=True, seconds=time.monotonic() - begun, operations=(), output=""), says)


def remains(aws: Aws) -> Iterator[str]:
    """Ids of instances, volumes and network interfaces that still cost something, whoever made them."""
    for reservation in aws("ec2", "describe_instances")["Reservations"]:
        yield from (one["InstanceId"] for one in reservation["Instances"] if one["State"]["Name"] != "terminated")
    yield from (one["VolumeId"] for one in aws("ec2", "describe_volumes")["Volumes"])
    yield from (one["NetworkInterfaceId"] for one in aws("ec2", "describe_network_interfaces")["NetworkInterfaces"])
