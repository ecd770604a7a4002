"""The reconcile loop of the emulated region. Up to twice a second, it makes the machines match EC2's records."""

import contextlib
import http.client
import json
import sys
import threading
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from kube_ha.local.provider import cgroups, netns
from kube_ha.local.provider.commands import run
from kube_ha.local.provider.roots import Disk, mounts_below, unmount
from kube_ha.offline.images import ebs
from kube_ha.offline.plugins.aws import metadata
from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.instance_data import Records, Tree
from kube_ha.offline.rehearsal.region import balancer, front, listing, names, rules, world
from kube_ha.offline.rehearsal.region.balancer import Balancer
from kube_ha.offline.rehearsal.region.listing import Instance
from kube_ha.offline.rehearsal.region.machine import REBOOTS, Machine
from kube_ha.offline.rehearsal.region.router import Router, gateway, port
from kube_ha.offline.rehearsal.region.services import RegionError, Services

PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 0.5, 2.0
RESTS: Final = 5
"""Ratio of the pause to the duration of the previous step. Listing many machines uses CPU that the machines need."""
SHUTDOWN_SECONDS: Final = 30.0
"""Time that a machine gets to shut down. EC2 allows minutes, but these machines leave the cluster before termination.
"""

AROUND_SECONDS: Final = 10.0
"""Maximum delay before a changed security group rule or a new DNS name takes effect."""

TOLD_SECONDS: Final = 2.0

METADATA: Final = "169.254.169.254"

BUNDLES: Final = "io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs/etc/ssl/certs/ca-certificates.crt"
"""Glob for the CA bundles in container images, relative to containerd's directory."""


class Region:
    """The machines and network services that run for one emulator."""

    def __init__(self, aws: Aws, emulator: str, network: str, *, folder: Path, image: Path, label: str) -> None:
        """Start the region. `network` is the first three octets of the VPC range, such as `10.0.0`."""
        self.aws, self.folder, self.image, self.label = aws, folder, image, label
        self.resolver = f"{network}.2"
        (folder / "volumes").mkdir(parents=True)
        self.services = Services(folder)
        self.router = Router(METADATA, self.resolver)
        self.names = names.Names(self.services, folder, address=self.resolver, front=self.resolver, domain=front.DOMAIN)
        ca = front.authority()
        self.authority = ca.certificate.decode()
        front.serve(self.services, folder, trusted=ca, region=aws.region, address=self.resolver, emulator=emulator)
        self._records = Records(aws)
        self._told: dict[str, tuple[float, Tree]] = {}
        self._telling: dict[str, threading.Lock] = {}
        self._metadata = ExitStack()
        self._metadata.enter_context(metadata.serving(self.told, METADATA, 80))
        self.machines: dict[str, Machine] = {}
        self.ending: dict[str, Machine] = {}
        self._trusting: dict[Path, int] = {}
        self.balancers: dict[str, Balancer] = {}
        self._emulator = emulator
        self._seen: list[Instance] = []
        self._looked = 0.0
        self._failure: Exception | None = None
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._over.set()
        self._thread.join()
        for machine in [*self.machines.values(), *self.ending.values()]:
            machine.cut_power()
            machine.forget()
            unmount(machine.disk.root)
        self._metadata.close()
        self.services.close()

    def remains(self) -> list[str]:
        """Return the machines, namespaces, cgroups, mounts and loop devices that remain on this host."""
        mounts = (str(point) for point in mounts_below(self.folder))
        loops = (line for line in run("losetup", "--list", "--noheadings").splitlines() if str(self.folder) in line)
        return [*self.machines, *self.ending, *netns.names("i-"), *cgroups.names(f"{self.label}-i-"), *mounts, *loops]

    def lives(self) -> bool:
        return not self._over.is_set()

    def check(self) -> None:
        """Check that the reconcile loop and the services still run.

        Raises:
            RegionError: The loop or a service has stopped.
        """
        if self._failure is not None:
            raise RegionError(f"the emulated region stopped: {self._failure}") from self._failure
        self.services.check()

    def told(self, address: str) -> Tree | None:
        owner = next((candidate.id for candidate in self._powered() if address in candidate.addresses), None)
        if owner is None:
            return None
        # cloud-init requests about sixty entries in a row, so the result is cached. Concurrent requests share one
        # lookup. Otherwise retries after timeouts would pile up on a busy host.
        with self._telling.setdefault(owner, threading.Lock()):
            since, tree = self._told.get(owner, (0.0, {}))
            if time.monotonic() - since > TOLD_SECONDS:
                tree = self._records(owner)
                self._told[owner] = time.monotonic(), tree
        return tree

    def _powered(self) -> list[Instance]:
        return [machine.instance for machine in [*self.ending.values(), *self.machines.values()]][::-1]

    def _run(self) -> None:
        duration = 0.0
        while not self._over.wait(min(max(PAUSE_SECONDS, RESTS * duration), LONGEST_PAUSE_SECONDS)):
            started = time.monotonic()
            try:
                self.step()
            except Exception as error:
                self._failure = error
                print(f"the emulated region stopped: {error}", file=sys.stderr, flush=True)
                return
            duration = time.monotonic() - started

    def step(self) -> None:
        """Reconcile the running machines and the network with the emulator's records once."""
        listed = {instance.id: instance for instance in listing.instances(self.aws)}
        for resource_id in set(self.machines) - set(listed):
            self._end(resource_id)
        for instance in listed.values():
            if instance.id in self.machines:
                self.machines[instance.id].instance = instance
            else:
                self._begin(instance)
        self.router.route(self._powered()[::-1])
        # A machine that is shutting down still needs to reach the other machines.
        self._look_around(self._powered())
        for machine in [machine for machine in self.ending.values() if machine.container.poll() is not None]:
            self._clear(machine)
        for machine in self.machines.values():
            for resource_id in set(machine.attached) - {volume.id for volume in machine.instance.volumes}:
                machine.detach(resource_id)
        for machine in self.machines.values():
            self._attach(machine)
            self._trust(machine)
            self._look(machine)
        self._report()

    def _look_around(self, instances: list[Instance]) -> None:
        """Update DNS, load balancers and firewall rules when the instances change, and otherwise periodically."""
        if instances == self._seen and time.monotonic() - self._looked < AROUND_SECONDS:
            return
        resources = listing.surroundings(self.aws)
        self.names.say(resources.names)
        for load_balancer in resources.balancers:
            if load_balancer.arn not in self.balancers:
                started = balancer.start(self.services, self.folder, self.aws, load_balancer)
                self.balancers |= {load_balancer.arn: started} if started else {}
        self.router.guard(rules.ruleset(instances, resources))
        self._seen, self._looked = instances, time.monotonic()

    def _report(self) -> None:
        """Report the running machines and their load balancer health to the emulator."""
        addresses = {machine.instance.id: machine.instance.address for machine in self.machines.values()}
        report = {
            "running": [*self.machines, *self.ending],
            "targets": {proxy.target_group: proxy.balance(addresses) for proxy in self.balancers.values()},
        }
        self._tell(report)

    def _tell(self, said: object) -> None:
        connection = http.client.HTTPConnection(self._emulator, timeout=60)
        connection.request("POST", "/moto-api/machines", json.dumps(said), {"Content-Type": "application/json"})
        response = connection.getresponse()
        if response.status != http.HTTPStatus.OK:
            raise RegionError(f"the emulator rejected the machine status report: {response.read().decode()}")
        connection.close()

    def _connect(self, instance: Instance) -> None:
        """Give an instance a new, unconfigured network namespace and start DHCP for it."""
        self.services.end(f"dhcp-{instance.id}")
        self.router.unplug(instance)
        self.router.plug(instance)
        names.lease(self.services, instance, port(instance), gateway(instance), self.resolver)
        self.router.route(
            [*(candidate for candidate in self._powered()[::-1] if candidate.id != instance.id), instance]
        )

    def _begin(self, instance: Instance) -> None:
        self._connect(instance)
        machine = self.machines[instance.id] = Machine(
            instance,
            Disk(self.folder / "machines" / instance.id),
            image=self.image,
            authority=self.authority,
            label=f"{self.label}-{instance.id}",
        )
        threading.Thread(target=world.provide, args=(machine, ebs.build(self.image / "root")), daemon=True).start()

    def _end(self, identity: str) -> None:
        """Shut down a machine in the background."""
        machine = self.ending[identity] = self.machines.pop(identity)
        threading.Thread(target=machine.power_off, args=(SHUTDOWN_SECONDS,), daemon=True).start()

    def _clear(self, machine: Machine) -> None:
        machine.release()
        machine.forget()
        machine.disk.discard()
        self.services.end(f"dhcp-{machine.instance.id}")
        self.router.unplug(machine.instance)
        del self.ending[machine.instance.id]
        # Auto Scaling replaces stopped instances. This call has no effect if the instance is already terminated.
        self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])

    def _attach(self, machine: Machine) -> None:
        """Attach the volumes that EC2 lists for a machine, once the previous machine has released them."""
        in_use = {resource_id for other in self.ending.values() for resource_id in other.attached}
        for volume in machine.instance.volumes:
            if volume.id not in in_use:
                machine.attach(volume, self.folder / "volumes" / volume.id)

    def _trust(self, machine: Machine) -> None:
        """Add the region's CA to the CA bundles in container images, so that pods trust the emulated AWS endpoints."""
        for bundle in machine.disk.containerd.glob(BUNDLES):
            with contextlib.suppress(FileNotFoundError):
                if self._trusting.get(bundle) != bundle.stat().st_size and self.authority not in bundle.read_text():
                    with bundle.open("a") as opened:
                        opened.write(f"\n{self.authority}")
                self._trusting[bundle] = bundle.stat().st_size

    def _look(self, machine: Machine) -> None:
        """If a machine's container has exited, reboot the machine or terminate its EC2 instance."""
        status = machine.container.poll()
        if status == REBOOTS:
            machine.forget()
            self._connect(machine.instance)
            machine.boot()
        elif status is not None:
            self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])
