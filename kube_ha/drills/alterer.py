"""Apply a drill's temporary configuration change to a running cluster, one machine at a time, and revert it."""

import re
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Final

from kube_ha.drills import alteration, kubeadm_reference
from kube_ha.drills.alteration import DROP_IN_PATTERN, Alteration, Balancer, Override
from kube_ha.drills.clouds.injector import InjectionError, Injector
from kube_ha.drills.cluster import Cluster, UnhealthyError
from kube_ha.node.base.machine import MACHINE_FILE, Machine, Proxy
from kube_ha.node.base.waiting import wait_until, wait_until_empty
from kube_ha.node.etcd.local_proxy import ENDPOINT
from kube_ha.node.kubernetes.static_pods import API_SERVER, MANIFESTS
from kube_ha.node.overload.restrictions import SUSPENDED

MANIFEST: Final = f"/{MANIFESTS}/{API_SERVER}.yaml"
SERVERS: Final = re.compile(r"--etcd-servers=(\S+)")
RECOVERY_SECONDS: Final = 120.0
"""Maximum wait for the cluster to become fully healthy after a drill changes a machine's configuration.

The change can restart an API server. Such a restart is slow, because the old process keeps serving for a while.
"""
POLL_SECONDS: Final = 0.5
SETTLE_SECONDS: Final = 1.0
"""Delay between changing a machine's configuration and the first health check.

Without the delay, a service that is about to restart could still look healthy.
"""


class Alterer:
    """Applies a drill's temporary configuration changes to the machines of a cluster, and reverts them.

    Raises:
        InjectionError: A command on a machine failed.
        UnhealthyError: The cluster did not become fully healthy after a change. The remaining machines are not changed.
    """

    def __init__(self, cluster: Cluster, injector: Injector, log: Callable[[str], None]) -> None:
        self._cluster, self._injector, self._log = cluster, injector, log

    def apply(self, config: Alteration) -> None:
        """Apply a drill's temporary configuration change to every machine that does not have it yet.

        After a fault, call this again to apply the change to replacement machines.
        """
        for name in self._names():
            machine = self._document(name)
            if config.unprotected:
                self._injector.run(name, "touch", f"/{SUSPENDED}")
            if self._apply_overrides(machine, config) | self._use_all_members(machine, config):
                self._log(f"temporarily changed the configuration of {machine.name} for the drill")
                self._wait_for_redundancy()
        for member in (machine.name for machine in self._cluster.machines if machine.member):
            # Flush earlier writes, so that a power failure can lose only writes acknowledged from now on.
            self._injector.run(member, "sync")

    def undo(self) -> None:
        """Restore kube-ha's configuration on every machine."""
        for name in self._names():
            try:
                script = f"rm -f /{SUSPENDED}; ls {DROP_IN_PATTERN} 2>/dev/null || true"
                drop_ins = self._injector.run(name, "sh", "-c", script).split()
            except InjectionError:
                # The machine is not running, and alterations do not survive its replacement.
                continue
            units = [PurePosixPath(path).parent.name.removesuffix(".d") for path in drop_ins]
            for path, unit in zip(drop_ins, units, strict=True):
                self._injector.run(name, "rm", path)
                self._restart(name, unit)
            if bool(units) | self._set_etcd_servers(name, ENDPOINT):
                self._log(f"restored the configuration of {name}")
                self._wait_for_redundancy()

    def _names(self) -> list[str]:
        return [machine.name for machine in self._cluster.machines if machine.role != "worker"]

    def _document(self, name: str) -> Machine:
        """Read a machine's configuration file, and fill in the machine's name, zone and address.

        The file may lack these values, because all machines of a group share the same file.
        """
        shared = Machine.model_validate_json(self._read(name, str(MACHINE_FILE)))
        cluster_machine = next(machine for machine in self._cluster.machines if machine.name == name)
        return shared.model_copy(
            update={"name": name, "zone": cluster_machine.zone, "address": cluster_machine.address}
        )

    def _apply_overrides(self, machine: Machine, config: Alteration) -> bool:
        name, changed = machine.name, False
        if config.balancer is not Balancer.OURS and machine.balancing and machine.balancing.proxy is not Proxy.HAPROXY:
            raise InjectionError(
                f"the drill cannot change the configuration of load balancer {name}: it runs"
                f" {machine.balancing.proxy}, but only HAProxy is supported"
            )
        if machine.balancing and config.balancer is Balancer.USUAL:
            self._write(name, kubeadm_reference.CHECK_FILE, kubeadm_reference.CHECK)
        overrides: list[Override] = list(alteration.overrides(config, machine, lambda path: self._read(name, path)))
        for override in overrides:
            if self._succeeds(name, "test", "-e", override.drop_in):
                continue
            unit = self._injector.run(name, "systemctl", "cat", override.unit)
            self._write(name, override.path, override.content)
            self._write(name, override.drop_in, alteration.drop_in(unit, override))
            self._restart(name, override.unit)
            changed = True
        return changed

    def _use_all_members(self, machine: Machine, config: Alteration) -> bool:
        return config.every_member and self._set_etcd_servers(machine.name, alteration.etcd_servers(machine))

    def _set_etcd_servers(self, name: str, servers: str) -> bool:
        """Set the API server's --etcd-servers and wait for the restart. Return whether anything changed."""
        if not self._succeeds(name, "test", "-e", MANIFEST):
            return False
        manifest = self._read(name, MANIFEST)
        updated = SERVERS.sub(f"--etcd-servers={servers}", manifest)
        if updated == manifest:
            return False
        # Write in another directory and then move, so that the kubelet never sees a partial or duplicate manifest.
        temporary_path = f"{PurePosixPath(MANIFEST).parent.parent}/kube-ha-drill.yaml"
        self._write(name, temporary_path, updated)
        self._injector.run(name, "mv", temporary_path, MANIFEST)
        command = f"^{API_SERVER} .*--etcd-servers={servers}( |$)"
        if not wait_until(lambda: self._succeeds(name, "pgrep", "--full", command), RECOVERY_SECONDS, POLL_SECONDS):
            raise UnhealthyError(
                f"no API server with --etcd-servers={servers} started on {name} within {RECOVERY_SECONDS:g} s"
            )
        return True

    def _restart(self, name: str, unit: str) -> None:
        self._injector.run(name, "systemctl", "daemon-reload")
        self._injector.run(name, "systemctl", "restart", unit, timeout=60)

    def _succeeds(self, name: str, *command: str) -> bool:
        with suppress(InjectionError):
            self._injector.run(name, *command)
            return True
        return False

    def _read(self, name: str, path: str) -> str:
        return self._injector.run(name, "cat", path)

    def _write(self, name: str, path: str, content: str) -> None:
        script = 'mkdir -p "$(dirname "$1")" && printf %s "$2" > "$1"'
        self._injector.run(name, "sh", "-c", script, "sh", path, content)

    def _wait_for_redundancy(self) -> None:
        time.sleep(SETTLE_SECONDS)
        if problems := wait_until_empty(self._cluster.redundancy_problems, RECOVERY_SECONDS, POLL_SECONDS):
            raise UnhealthyError(
                "the cluster did not become fully healthy after a configuration change: " + "; ".join(problems)
            )
