"""Observe the Kubernetes cluster in the emulated region, as an administrator inside the region would."""

import http.client
import json
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Mapping
from typing import Any, Final

from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.health import AGENT_PORT
from tests.emulation.runs.region.loop import Region
from tests.emulation.runs.region.machine import Machine
from tests.emulation.runs.region.services import RegionError

BOOT_SECONDS: Final = 600.0
PAUSE_SECONDS: Final = 2.0
"""Polling interval. Each poll starts kubectl, which competes with the machines for CPU."""

UNINITIALIZED: Final = "node.cloudprovider.kubernetes.io/uninitialized"
"""Taint of a Node that the cloud controller manager has not initialized yet."""


class Cluster:
    """Client for the Kubernetes API and for the machines' agents, which respond even before the API is up."""

    def __init__(self, region: Region, kubectl: Kubectl) -> None:
        self.region, self.kubectl = region, kubectl
        threading.Thread(target=self._print_progress, daemon=True).start()

    def ready(self) -> dict[str, float]:
        """Return the seconds since power-on for each instance whose Node is Ready."""
        uptimes = {}
        for instance, node in self.nodes().items():
            if instance in self.region.machines and is_ready(node):
                uptimes[instance] = time.monotonic() - self.region.machines[instance].started_at
        return uptimes

    def nodes(self) -> dict[str, Any]:
        """Return the Nodes by instance ID, or an empty dictionary while the API is unavailable."""
        try:
            items = self.kubectl.get("nodes")["items"]
        except RefusedError:
            return {}
        return {nodes.instance(node): node for node in items}

    def wait(self, condition: str, done: Callable[[], bool], seconds: float = BOOT_SECONDS) -> None:
        """Wait until `done` returns true.

        Raises:
            RegionError: The wait timed out. The message has each machine's status and last console lines.
        """
        started = time.monotonic()
        while not done():
            self.region.check()
            if time.monotonic() - started > seconds:
                machines = self.region.machines.values()
                details = "\n".join(
                    f"{machine}: {self.status(machine)}\n{machine.last_lines()}" for machine in machines
                )
                raise RegionError(
                    f"timed out after {seconds:.0f} s waiting for this condition:"
                    f" {condition}.\n{details or 'no machine is running'}"
                )
            time.sleep(PAUSE_SECONDS)

    def _print_progress(self) -> None:
        """Print each machine's status changes until the region is closed, including while Pulumi waits for machines."""
        last_status: dict[str, str] = {}
        while self.region.is_open():
            for identity, machine in list(self.region.machines.items()):
                status = self.status(machine)
                if status != last_status.get(identity):
                    last_status[identity] = status
                    elapsed = time.monotonic() - machine.started_at
                    print(f"  {elapsed:4.0f} s  {machine}: {status:.150}", file=sys.stderr, flush=True)
            time.sleep(PAUSE_SECONDS)

    def status(self, machine: Machine) -> str:
        """Return the phase and message of a machine's agent, or `boots` if the agent does not respond."""
        try:
            with urllib.request.urlopen(
                f"http://{machine.instance.address}:{AGENT_PORT}/status", timeout=1
            ) as response:
                report: Mapping[str, Any] = json.load(response)
        except (OSError, ValueError, http.client.HTTPException):
            return "boots"
        return f"{report['phase']}: {report['message']}"


def is_ready(node: Mapping[str, Any]) -> bool:
    conditions = {entry["type"]: entry["status"] for entry in node["status"].get("conditions", ())}
    taints = {taint["key"] for taint in node["spec"].get("taints", ())}
    return conditions.get("Ready") == "True" and UNINITIALIZED not in taints
