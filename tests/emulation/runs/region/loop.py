"""The reconcile loop of the emulated region. Up to twice a second, it makes the machines match EC2's records."""

import contextlib
import http.client
import json
import sys
import threading
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.local.linux import cgroups, netns
from kube_ha.local.linux.commands import run
from kube_ha.local.linux.disks import Disk, mounts_below, unmount
from kube_ha.toolchain.image import stock
from tests.emulation.providers.aws import debian_images, metadata
from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.instance_data import InstanceMetadata, Tree
from tests.emulation.runs.region import balancer, downloads, listing, names, rules, tls_proxy
from tests.emulation.runs.region.balancer import Balancer
from tests.emulation.runs.region.listing import Instance
from tests.emulation.runs.region.machine import REBOOT_EXIT_STATUS, Machine
from tests.emulation.runs.region.router import Router, gateway, port
from tests.emulation.runs.region.services import RegionError, Services

PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 0.5, 2.0
PAUSE_FACTOR: Final = 5
"""Ratio of the pause to the duration of the previous step. Listing many machines uses CPU that the machines need."""
SHUTDOWN_SECONDS: Final = 30.0
"""Time that a machine gets to shut down. EC2 allows minutes, but these machines leave the cluster first."""

NETWORK_REFRESH_SECONDS: Final = 10.0
"""Maximum delay before a changed security group rule or a new DNS name takes effect."""

METADATA_CACHE_SECONDS: Final = 2.0

METADATA: Final = "169.254.169.254"

BUNDLES: Final = "io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs/etc/ssl/certs/ca-certificates.crt"
"""Glob for the CA bundles in container images, relative to containerd's directory."""


class Region:
    """The machines and network services that run for one emulator."""

    def __init__(self, aws: Aws, emulator: str, network: str, *, folder: Path, label: str) -> None:
        """Start the region. `network` is the first three octets of the VPC range, such as `10.0.0`."""
        self.aws, self.folder, self.label = aws, folder, label
        self.resolver = f"{network}.2"
        self.has_own_resolver = False
        self.has_mirror = False
        """Whether new workers can install Debian's packages, as those of kube-ha 0.4.0 must."""
        (folder / "volumes").mkdir(parents=True)
        self.services = Services(folder)
        self.router = Router(METADATA, self.resolver)
        self.names = names.Resolver(
            self.services, folder, address=self.resolver, front=self.resolver, domain=tls_proxy.DOMAIN
        )
        ca = tls_proxy.create_ca()
        self.ca_certificate = ca.certificate.decode()
        tls_proxy.serve(self.services, folder, ca=ca, region=aws.region, address=self.resolver, emulator=emulator)
        self._records = InstanceMetadata(aws)
        self._metadata_cache: dict[str, tuple[float, Tree]] = {}
        self._metadata_locks: dict[str, threading.Lock] = {}
        self._metadata = ExitStack()
        self._metadata.enter_context(metadata.serving(self.metadata_for, METADATA, 80))
        self.machines: dict[str, Machine] = {}
        self.stopping: dict[str, Machine] = {}
        self._patched_bundle_sizes: dict[Path, int] = {}
        self.balancers: dict[str, Balancer] = {}
        self._emulator = emulator
        self._seen: list[Instance] = []
        self._refreshed_at = 0.0
        self._failure: Exception | None = None
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closed.set()
        self._thread.join()
        for machine in [*self.machines.values(), *self.stopping.values()]:
            machine.cut_power()
            machine.remove_cgroups()
            unmount(machine.disk.root)
        self._metadata.close()
        self.services.close()

    def leftovers(self) -> list[str]:
        """Return the machines, namespaces, cgroups, mounts and loop devices that remain on this host."""
        mounts = (str(point) for point in mounts_below(self.folder))
        loops = (line for line in run("losetup", "--list", "--noheadings").splitlines() if str(self.folder) in line)
        return [*self.machines, *self.stopping, *netns.names("i-"), *cgroups.names(f"{self.label}-i-"), *mounts, *loops]

    def is_open(self) -> bool:
        return not self._closed.is_set()

    def check(self) -> None:
        if self._failure is not None:
            raise RegionError(f"the emulated region stopped: {self._failure}") from self._failure
        self.services.check()

    def metadata_for(self, address: str) -> Tree | None:
        owner = next((candidate.id for candidate in self._powered() if address in candidate.addresses), None)
        if owner is None:
            return None
        # cloud-init requests about sixty entries in a row, so the result is cached. Concurrent requests share one
        # lookup. Otherwise retries after timeouts would pile up on a busy host.
        with self._metadata_locks.setdefault(owner, threading.Lock()):
            since, tree = self._metadata_cache.get(owner, (0.0, {}))
            if time.monotonic() - since > METADATA_CACHE_SECONDS:
                tree = self._records(owner)
                self._metadata_cache[owner] = time.monotonic(), tree
        return tree

    def _powered(self) -> list[Instance]:
        return [machine.instance for machine in [*self.stopping.values(), *self.machines.values()]][::-1]

    def _run(self) -> None:
        duration = 0.0
        while not self._closed.wait(min(max(PAUSE_SECONDS, PAUSE_FACTOR * duration), LONGEST_PAUSE_SECONDS)):
            started = time.monotonic()
            try:
                self.step()
            except Exception as error:
                self._failure = error
                print(f"the emulated region stopped: {error}", file=sys.stderr, flush=True)
                return
            duration = time.monotonic() - started

    def step(self) -> None:
        listed = {instance.id: instance for instance in listing.instances(self.aws)}
        for resource_id in set(self.machines) - set(listed):
            self._stop_machine(resource_id)
        for instance in listed.values():
            if instance.id in self.machines:
                self.machines[instance.id].instance = instance
            else:
                self._start_machine(instance)
        self.router.route(self._powered()[::-1])
        # A machine that is shutting down still needs to reach the other machines.
        self._refresh_network(self._powered())
        for machine in [machine for machine in self.stopping.values() if machine.container.poll() is not None]:
            self._clear(machine)
        for machine in self.machines.values():
            for resource_id in set(machine.attached) - {volume.id for volume in machine.instance.volumes}:
                machine.detach(resource_id)
        for machine in self.machines.values():
            self._attach(machine)
            self._install_ca(machine)
            self._handle_exit(machine)
        self._report()

    def _refresh_network(self, instances: list[Instance]) -> None:
        """Update DNS, load balancers and firewall rules when the instances change, and otherwise periodically."""
        if instances == self._seen and time.monotonic() - self._refreshed_at < NETWORK_REFRESH_SECONDS:
            return
        resources = listing.network_resources(self.aws)
        self.names.set_records(resources.names)
        for load_balancer in resources.balancers:
            if load_balancer.arn not in self.balancers:
                started = balancer.start(self.services, self.folder, self.aws, load_balancer)
                self.balancers |= {load_balancer.arn: started} if started else {}
        self.router.apply_rules(rules.ruleset(instances, resources, filters_dns=self.has_own_resolver))
        self._seen, self._refreshed_at = instances, time.monotonic()

    def _report(self) -> None:
        """Report the running machines and their load balancer health to the emulator."""
        addresses = {machine.instance.id: machine.instance.address for machine in self.machines.values()}
        report = {
            "running": [*self.machines, *self.stopping],
            "targets": {proxy.target_group: proxy.sync_targets(addresses) for proxy in self.balancers.values()},
        }
        self._post_report(report)

    def _post_report(self, report: object) -> None:
        connection = http.client.HTTPConnection(self._emulator, timeout=60)
        connection.request("POST", "/moto-api/machines", json.dumps(report), {"Content-Type": "application/json"})
        response = connection.getresponse()
        if response.status != http.HTTPStatus.OK:
            raise RegionError(f"the emulator rejected the machine status report: {response.read().decode()}")
        connection.close()

    def _connect(self, instance: Instance) -> None:
        """Give an instance a new, unconfigured network namespace and start DHCP for it."""
        self.services.stop(f"dhcp-{instance.id}")
        self.router.unplug(instance)
        self.router.plug(instance)
        names.start_dhcp(self.services, instance, port(instance), gateway(instance), self.resolver)
        self.router.route(
            [*(candidate for candidate in self._powered()[::-1] if candidate.id != instance.id), instance]
        )

    def _start_machine(self, instance: Instance) -> None:
        self._connect(instance)
        machine = self.machines[instance.id] = Machine(
            instance,
            Disk(self.folder / "machines" / instance.id),
            image=stock.build(debian_images.suite_of(instance.image)),
            ca_certificate=self.ca_certificate,
            label=f"{self.label}-{instance.id}",
        )
        provide = partial(downloads.provide, machine, downloads.images(), has_mirror=self.has_mirror)
        threading.Thread(target=provide, daemon=True).start()

    def _stop_machine(self, instance_id: str) -> None:
        machine = self.stopping[instance_id] = self.machines.pop(instance_id)
        threading.Thread(target=machine.power_off, args=(SHUTDOWN_SECONDS,), daemon=True).start()

    def _clear(self, machine: Machine) -> None:
        machine.release()
        machine.remove_cgroups()
        machine.disk.discard()
        self.services.stop(f"dhcp-{machine.instance.id}")
        self.router.unplug(machine.instance)
        del self.stopping[machine.instance.id]
        # Auto Scaling replaces stopped instances. This call has no effect if the instance is already terminated.
        self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])

    def _attach(self, machine: Machine) -> None:
        """Attach the volumes that EC2 lists for a machine, once the previous machine has released them."""
        in_use = {resource_id for other in self.stopping.values() for resource_id in other.attached}
        for volume in machine.instance.volumes:
            if volume.id not in in_use:
                machine.attach(volume, self.folder / "volumes" / volume.id)

    def _install_ca(self, machine: Machine) -> None:
        """Add the region's CA to the CA bundles in container images, so that pods trust the emulated AWS endpoints."""
        for bundle in machine.disk.containerd.glob(BUNDLES):
            with contextlib.suppress(FileNotFoundError):
                if (
                    self._patched_bundle_sizes.get(bundle) != bundle.stat().st_size
                    and self.ca_certificate not in bundle.read_text()
                ):
                    with bundle.open("a") as opened:
                        opened.write(f"\n{self.ca_certificate}")
                self._patched_bundle_sizes[bundle] = bundle.stat().st_size

    def _handle_exit(self, machine: Machine) -> None:
        """If a machine's container has exited, reboot the machine or terminate its EC2 instance."""
        status = machine.container.poll()
        if status == REBOOT_EXIT_STATUS:
            machine.remove_cgroups()
            self._connect(machine.instance)
            machine.boot()
        elif status is not None:
            self.aws("ec2", "terminate_instances", InstanceIds=[machine.instance.id])
