"""The acceptance test of a stack whose machines really boot, in an emulated AWS region."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final
from unittest.mock import patch

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.acceptance.aws_checks import SelfManagedAwsChecks
from kube_ha.cli.acceptance.cluster import Cluster, is_ready
from kube_ha.cli.acceptance.engine import RecordingEngine
from kube_ha.cli.acceptance.steps import CheckError, Step, check_step
from kube_ha.cli.clouds.aws.restored_volumes import tags_of
from kube_ha.cli.stack import worker as workers
from kube_ha.node.kubernetes.api import nodes
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.plans.topology import Topology
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.image import stock
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.versions import tool
from tests.emulation.providers.aws import debian_images
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.emulation.runs import coverage, drilled, self_managed_aws
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.lifecycle import EmulatedLifecycle
from tests.emulation.runs.project import Project
from tests.emulation.runs.region import downloads, progress, sandbox, weights, worker
from tests.emulation.runs.region.loop import Region
from tests.emulation.runs.region.machine import Machine
from tests.emulation.runs.self_managed_aws import SelfManagedAws

STEADY_SECONDS: Final = 15.0
"""Time to wait after a network restart before checking the members. The agent checks every few seconds."""

# A container has no udev, and Debian 13's netplan fails if it cannot make udev reload its rules.
NETPLAN_APPLY: Final = """\
mkdir -p /run/no-udev
ln -sf /usr/bin/true /run/no-udev/udevadm
PATH="/run/no-udev:$PATH" netplan apply
"""

SYSTEM_TOOLS: Final = ("dnsmasq", "haproxy", "iproute2", "mmdebstrap", "nftables", "systemd-nspawn", "util-linux")
"""System tools that the emulated region needs, by their names in the table of tool versions."""

FAULTS: Final = ("zone-silent", "master-power-off")
"""Faults that the EC2 API can inject: a network ACL isolates a zone, or an instance is stopped."""

MAX_MACHINES_PER_CPU: Final = 4
"""Number of control plane machines per CPU at which the worker group test is skipped.

At this load, extra workers make API servers time out and controllers lose their leases.
"""


def prepare(stack: str, settings: Settings) -> None:
    """Download and build everything in advance, because the emulated region has no internet access.

    Raises:
        RefusedError: The stack is not self-managed on AWS, or the user is not root.
        InstallMethodError: A required tool or artifact cannot be obtained.
    """
    if (settings.cloud, settings.control_plane) != (Cloud.AWS, Management.SELF_MANAGED):
        raise RefusedError(f"stack {stack}: cannot boot its machines. --boot supports only self-managed stacks on AWS")
    if os.geteuid() != 0:
        raise RefusedError("--boot creates Linux namespaces, which requires root. Run the command as root")
    installer = Installer()
    for system_tool in map(tool, SYSTEM_TOOLS):
        installer.install(system_tool)
    self_managed_aws.prepare()
    for suite in debian_images.SUITES.values():
        stock.build(suite)
    downloads.images()


@contextmanager
def open_region(project: Project, scene: SelfManagedAws) -> Iterator[tuple[Engine, Region]]:
    """Start an emulated AWS region, and make this process's `kube-ha` commands use it."""
    settings, endpoint = scene.settings, scene.environment[ENDPOINT_VARIABLE]
    network = str(settings.network.cidr.network_address).rpartition(".")[0]
    folder = project.folder / "region"
    folder.mkdir()
    sandbox.set_cloud_cpu_weight(settings.topology.machines + 2)  # the workers
    account = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "emulated")
    emulator = {"AWS_ENDPOINT_URL": endpoint, "AWS_EC2_METADATA_DISABLED": "true"}
    engine = Engine(project, {**scene.environment, **account, **emulator})
    region = Region(scene.aws, endpoint.removeprefix("http://"), network, folder=folder, label=sandbox.label())
    try:
        sandbox.set_nameserver(region.resolver)
        progress.print_changes(region)
        weights.favour_serving_machines(region)
        with (
            patch.dict(os.environ, engine.env, clear=True),
            patch("kube_ha.toolchain.environment.state", lambda *_: project.folder),
        ):
            yield engine, region
    finally:
        region.close()


def run(source: Engine, region: Region, scene: SelfManagedAws, report: Path) -> int:
    """Run `kube-ha acceptance-test` in the region, and return its exit status."""

    def lifecycle(engine: RecordingEngine) -> EmulatedLifecycle:
        return EmulatedLifecycle(engine, BootedChecks(engine, region, scene), scene)

    name = stack_copy.new_name()
    command.state_cost(source, name)
    return command.run_copy(source, name, report, lifecycle)


def worker_skip_reason(topology: Topology, processors: int) -> str:
    """Return why this host cannot test a worker group, or an empty string if it can."""
    if topology.machines < MAX_MACHINES_PER_CPU * processors:
        return ""
    return (
        f"a worker group and its volumes: with {topology.machines} control plane machines this needs"
        f" {topology.machines // MAX_MACHINES_PER_CPU + 1} CPUs, and this host has {processors}"
    )


class RegionCluster(Cluster):
    """A cluster whose waits end at once if the emulated region fails."""

    def __init__(self, engine: RecordingEngine, region: Region) -> None:
        super().__init__(engine)
        self.region = region

    def pause(self, seconds: float) -> None:
        self.region.check()
        super().pause(seconds)


class BootedChecks(SelfManagedAwsChecks):
    """The checks of a real account, and those that need access to the machines or to their network."""

    def __init__(self, engine: RecordingEngine, region: Region, scene: SelfManagedAws) -> None:
        super().__init__(engine)
        self.region, self.scene, self.cluster = region, scene, RegionCluster(engine, region)
        skip_reason = worker_skip_reason(self.settings.topology, len(os.sched_getaffinity(0)))
        self.not_tested = (*coverage.NOT_ENFORCED_WHEN_BOOTED, *([skip_reason] if skip_reason else []))
        changes = {name: value for name, value in self.changes.items() if not (skip_reason and name == "workers")}
        # A stack that starts from an older image moves to the newest one, as with `kube-ha patch`.
        if self.settings.machines.image:
            changes["machines"] = {
                "image": debian_images.image_id(max(debian_images.SUITES), host_platform().architecture)
            }
        self.changes = changes

    def after_create(self) -> Iterator[Step]:
        yield from super().after_create()
        yield self.check_network_restart()
        yield self.check_manual_worker()
        # A single control plane node has no failover to test.
        yield from map(self.drill, FAULTS if self.has_failover else ())

    def after_destroy(self) -> Iterator[Step]:
        """Check that the machines left nothing behind, in the account or on this host."""
        started = time.monotonic()
        self.cluster.wait("all machines are removed from this host", lambda: ", ".join(self.region.leftovers()), 120)
        if leftovers := list(leftover_ids(self.scene.aws)):
            raise CheckError(f"destroy left resources in the account: {', '.join(leftovers)}")
        summary = "no instance, volume, interface, process, mount, namespace or loop device is left"
        yield check_step("gone", started, summary)

    def diagnose(self) -> str:
        machines = list(self.region.machines.values())
        consoles = (f"{machine}: {progress.status(machine)}\n{machine.last_lines(300)}" for machine in machines)
        return "\n".join(consoles) + self.scene.log()

    def cut_power(self, instance_id: str) -> None:
        """Also kill the machine, because the region shuts down every stopped instance gracefully."""
        machine = self.region.machines[instance_id]
        super().cut_power(instance_id)
        machine.cut_power()

    def control_plane_machines(self) -> list[Machine]:
        return [machine for machine in list(self.region.machines.values()) if not machine.instance.worker]

    def drill(self, fault: str) -> Step:
        """Run `kube-ha drill`, which also checks linearizability, and reads the writes from each API server."""
        started, folder, stack = time.monotonic(), self.engine.repository, self.engine.stack
        inventory = folder / "inventory.yaml"
        inventory.write_text(json.dumps({"cloud": "aws", "region": self.aws.region, "cluster": stack}))
        target = [f"--kubeconfig={self.cluster.kubectl.kubeconfig}", f"--inventory={inventory}", f"--harm={stack}"]
        options = [f"--fault={fault}", f"--pace={drilled.PACE}", f"--output={folder / fault}"]
        self.cluster.wait_until_settled("the cluster is ready for a drill")
        result = subprocess.run(
            [sys.executable, "-m", "kube_ha.drills", "run", *target, *options],
            cwd=folder / "program", capture_output=True, text=True, check=False,
        )  # fmt: skip
        if not drilled.has_passed(fault, folder / fault):
            raise CheckError(
                f"drill {fault} failed with exit status {result.returncode}:\n{result.stdout}{result.stderr}"
            )
        return check_step(f"drill {fault}", started, "no write lost, full redundancy restored; timing is not checked")

    def check_manual_worker(self) -> Step:
        """Join a machine with the cloud-init from `kube-ha worker`, and then remove the machine."""
        started = time.monotonic()
        text = workers.user_data(self.engine, self.settings.topology.zones[0], worker.kind())
        with worker.temporary_worker(self.scene.aws, self.control_plane_machines()[0], text) as instance_id:

            def ready_names() -> list[str]:
                return [
                    nodes.name(node)
                    for node in self.cluster.nodes()
                    if nodes.instance(node) == instance_id and is_ready(node)
                ]

            self.cluster.wait("the worker has joined", lambda: "" if ready_names() else "it has no Ready Node")
            elapsed = time.monotonic() - self.region.machines[instance_id].started_at
            self.cluster.kubectl.run("delete", "node", *ready_names())
        summary = f"{instance_id} joined with the cloud-init from `kube-ha worker`: Ready after {elapsed:.0f} s"
        return check_step("worker", started, summary)

    def check_network_restart(self) -> Step:
        """Restart systemd-networkd, as a package update does, and check that no member is lost."""
        started, machines = time.monotonic(), self.control_plane_machines()
        for machine in machines:
            # In a container the agent makes /sys writable, and networkd would then wait for udev forever.
            machine.run("mount", "-o", "remount,bind,ro", "/sys")
            machine.run("systemctl", "restart", "systemd-networkd")
            machine.run("sh", "-ec", NETPLAN_APPLY)
        time.sleep(STEADY_SECONDS)
        self.cluster.wait_until_settled("the cluster is healthy after `netplan apply`")
        if replaced := [str(machine) for machine in machines if machine.instance.id not in self.region.machines]:
            raise CheckError(f"`netplan apply` caused the replacement of {', '.join(replaced)}")
        return check_step("netplan apply", started, f"{len(machines)} machines kept their addresses and still serve")


def leftover_ids(aws: Aws) -> Iterator[str]:
    for reservation in aws("ec2", "describe_instances")["Reservations"]:
        yield from (entry["InstanceId"] for entry in reservation["Instances"] if entry["State"]["Name"] != "terminated")
    yield from (f"{entry['VolumeId']} {tags_of(entry)}" for entry in aws("ec2", "describe_volumes")["Volumes"])
    yield from (entry["NetworkInterfaceId"] for entry in aws("ec2", "describe_network_interfaces")["NetworkInterfaces"])
