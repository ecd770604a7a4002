"""Up to twice a second: what EC2 lists against what runs."""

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
"""A pause is so many times as long as the step before it: listing many machines takes the processors that they need."""
SHUTDOWN_SECONDS: Final = 30.0
"""EC2 gives a machine minutes before it is switched off; one of ours has left before it is ended."""

AROUND_SECONDS: Final = 10.0
"""How long a changed rule of a security group, or a new name, may wait."""

TOLD_SECONDS: Final = 2.0
"""How old a machine's metadata may be."""

METADATA: Final = "169.254.169.254"

BUNDLES: Final = "io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs/etc/ssl/certs/ca-certificates.crt"
"""The CA bundles in images, below containerd's folder."""


class Region:
    """Everything that runs, for one emulator."""

    def __init__(self, aws: Aws, emulator: str, network: str, *, folder: Path, image: Path, label: str) -> None:
        """`network` is the VPC's range but for its last number: 10.0.0"""
        self.aws, self.folder, self.image, self.label = aws, folder, image, label
        self.resolver = f"{network}.2"
        (folder / "volumes").mkdir(parents=True)
        self.services = Services(folder)
        self.router = Router(METADATA, self.resolver)
        self.names = names.Names(self.services, folder, address=self.resolver, front=self.resolver, domain=front.DOMAIN)
        trusted = front.authority()
        self.authority = trusted.certificate.decode()
        front.serve(self.services, folder, trusted=trusted, region=aws.region, address=self.resolver, emulator=emulator)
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
        """Switch everything off."""
        self._over.set()
        self._thread.join()
        for machine in [*self.machines.values(), *self.ending.values()]:
            machine.cut_power()
            machine.forget()
            unmount(machine.disk.root)
        self._metadata.close()
        self.services.close()

    def remains(self) -> list[str]:
        """The leftovers of machines on this host."""
        mounts = (str(point) for point in mounts_below(self.folder))
        loops = (line for line in run("losetup", "--list", "--noheadings").splitlines() if str(self.folder) in line)
        return [*self.machines, *self.ending, *netns.names("i-"), *cgroups.names(f"{self.label}-i-"), *mounts, *loops]

    def lives(self) -> bool:
        """Whether it has not been closed yet."""
        return not self._over.is_set()

    def check(self) -> None:
        """See that the region still is what EC2 says.

        Raises:
            RegionError: it is not, and why.
        """
        if self._failure is not None:
            raise RegionError(f"the region stopped: {self._failure}") from self._failure
        self.services.check()

    def told(self, address: str) -> Tree | None:
        """The instance metadata of the machine with this address."""
        owner = next((one.id for one in self._powered() if address in one.addresses), None)
        if owner is None:
            return None
        # cloud-init asks for sixty entries one after another.
        # Requests that wait share one answer: on a busy host, those that timed out and came again would pile up.
        with self._telling.setdefault(owner, threading.Lock()):
            since, tree = self._told.get(owner, (0.0, {}))
            if time.monotonic() - since > TOLD_SECONDS:
                tree = self._records(owner)
                self._told[owner] = time.monotonic(), tree
        return tree

    def _powered(self) -> list[Instance]:
        return [machine.instance for machine in [*self.ending.values(), *self.machines.values()]][::-1]

    def _run(self) -> None:
        took = 0.0
        while not self._over.wait(min(max(PAUSE_SECONDS, RESTS * took), LONGEST_PAUSE_SECONDS)):
            begun = time.monotonic()
            try:
                self.step()
            except Exception as error:
                self._failure = error
                print(f"the region stopped: {error}", file=sys.stderr, flush=True)
                return
            took = time.monotonic() - begun

    def step(self) -> None:
        """Make it so, from whatever there is."""
        listed = {instance.id: instance for instance in listing.instances(self.aws)}
        for identity in set(self.machines) - set(listed):
            self._end(identity)
        for instance in listed.values():
            if instance.id in self.machines:
                self.machines[instance.id].instance = instance
            else:
                self._begin(instance)
        self.router.route(self._powered()[::-1])
        # A machine that shuts down still speaks with the others.
        self._look_around(self._powered())
        for machine in [machine for machine in self.ending.values() if machine.container.poll() is not None]:
            self._clear(machine)
        for machine in self.machines.values():
            for identity in set(machine.attached) - {volume.id for volume in machine.instance.volumes}:
                machine.detach(identity)
        for machine in self.machines.values():
            self._attach(machine)
            self._trust(machine)
            self._look(machine)
        self._report()

    def _look_around(self, instances: list[Instance]) -> None:
        """Resources that change rarely are listed when machines change, and now and then."""
        if instances == self._seen and time.monotonic() - self._looked < AROUND_SECONDS:
            return
        around = listing.surroundings(self.aws)
        self.names.say(around.names)
        for found in around.balancers:
            if found.arn not in self.balancers:
                started = balancer.start(self.services, self.folder, self.aws, found)
                self.balancers |= {found.arn: started} if started else {}
        self.router.guard(rules.ruleset(instances, around))
        self._seen, self._looked = instances, time.monotonic()

    def _report(self) -> None:
        """Tell the emulator which machines run, and which of them load balancers find well."""
        addresses = {machine.instance.id: machine.instance.address for machine in self.machines.values()}
        said = {
            "running": [*self.machines, *self.ending],
            "targets": {one.target_group: one.balance(addresses) for one in self.balancers.values()},
        }
        self._tell(said)

    def _tell(self, said: object) -> None:
        connection = http.client.HTTPConnection(self._emulator, timeout=60)
        connection.request("POST", "/moto-api/machines", json.dumps(said), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        if answer.status != http.HTTPStatus.OK:
            raise RegionError(f"the emulator does not take how machines are: {answer.read().decode()}")
        connection.close()

    def _connect(self, instance: Instance) -> None:
        """Give it a network in which nothing was ever configured."""
        self.services.end(f"dhcp-{instance.id}")
        self.router.unplug(instance)
        self.router.plug(instance)
        names.lease(self.services, instance, port(instance), gateway(instance), self.resolver)
        self.router.route([*(one for one in self._powered()[::-1] if one.id != instance.id), instance])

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
        """Have a machine shut down; the others need not wait for it."""
        machine = self.ending[identity] = self.machines.pop(identity)
        threading.Thread(target=machine.power_off, args=(SHUTDOWN_SECONDS,), daemon=True).start()

    def _clear(self, machine: Machine) -> None:
        """Remove what is left of a machine that is off."""
        machine.release()
        machine.forget()
        machine.disk.discard()
        self.services.end(f"dhcp-{machine.instance.id}")
        self.router.unplug(machine.instance)
        del self.ending[machine.instance.id]
        # Auto Scaling replaces what is stopped; of an instance that is ended already this changes nothing.
        self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])

    def _attach(self, machine: Machine) -> None:
        """Give it the volumes that EC2 says it has, as soon as a predecessor has let go of them."""
        taken = {identity for other in self.ending.values() for identity in other.attached}
        for volume in machine.instance.volumes:
            if volume.id not in taken:
                machine.attach(volume, self.folder / "volumes" / volume.id)

    def _trust(self, machine: Machine) -> None:
        """Have programs that speak with AWS from a pod trust this one: their images bring their own CAs."""
        for bundle in machine.disk.containerd.glob(BUNDLES):
            with contextlib.suppress(FileNotFoundError):
                if self._trusting.get(bundle) != bundle.stat().st_size and self.authority not in bundle.read_text():
                    with bundle.open("a") as opened:
                        opened.write(f"\n{self.authority}")
                self._trusting[bundle] = bundle.stat().st_size

    def _look(self, machine: Machine) -> None:
        """A machine that has ended by itself wants to boot again, or is gone for EC2 too."""
        status = machine.container.poll()
        if status == REBOOTS:
            machine.forget()
            self._connect(machine.instance)
            machine.boot()
        elif status is not None:
            self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])
