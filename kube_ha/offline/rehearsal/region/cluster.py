"""The cluster that a region's machines make, as its administrator sees it from within the region."""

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
from kube_ha.offline.rehearsal.region.loop import Region
from kube_ha.offline.rehearsal.region.machine import Machine
from kube_ha.offline.rehearsal.region.services import RegionError

BOOT_SECONDS: Final = 600.0
PAUSE_SECONDS: Final = 2.0
"""Between two looks: each starts kubectl, on the processors that the machines need."""

UNINITIALIZED: Final = "node.cloudprovider.kubernetes.io/uninitialized"
"""Taint of a Node that the cloud's controller manager has not seen yet."""


class Cluster:
    """Asks its API, and its machines' agents while there is none."""

    def __init__(self, region: Region, kubectl: Kubectl) -> None:
        self.region, self.kubectl = region, kubectl
        threading.Thread(target=self._tell, daemon=True).start()

    def ready(self) -> dict[str, float]:
        """Instance → when its Node became Ready, in seconds after its power came on."""
        found = {}
        for instance, node in self.nodes().items():
            if instance in self.region.machines and is_ready(node):
                found[instance] = time.monotonic() - self.region.machines[instance].begun
        return found

    def nodes(self) -> dict[str, Any]:
        """Instance → its Node; none while the API does not answer."""
        try:
            listed = self.kubectl.get("nodes")["items"]
        except RefusedError:
            return {}
        return {nodes.instance(node): node for node in listed}

    def wait(self, what: str, done: Callable[[], bool], seconds: float = BOOT_SECONDS) -> None:
        """Wait until it came to be.

        Raises:
            RegionError: it did not; with each machine's last word and the end of its console.
        """
        begun = time.monotonic()
        while not done():
            self.region.check()
            if time.monotonic() - begun > seconds:
                machines = self.region.machines.values()
                last = "\n".join(f"{machine}: {self.status(machine)}\n{machine.last_lines()}" for machine in machines)
                raise RegionError(f"{what}: not within {seconds:.0f} s.\n{last or 'no machine has power'}")
            time.sleep(PAUSE_SECONDS)

    def _tell(self) -> None:
        """Say what machines do, as long as there is a region: the engine waits for them too."""
        said: dict[str, str] = {}
        while self.region.lives():
            for identity, machine in list(self.region.machines.items()):
                status = self.status(machine)
                if status != said.get(identity):
                    said[identity] = status
                    after = time.monotonic() - machine.begun
                    print(f"  {after:4.0f} s  {machine}: {status:.150}", file=sys.stderr, flush=True)
            time.sleep(PAUSE_SECONDS)

    def status(self, machine: Machine) -> str:
        """Its agent's status."""
        try:
            with urllib.request.urlopen(f"http://{machine.instance.address}:{AGENT_PORT}/status", timeout=1) as answer:
                said: Mapping[str, Any] = json.load(answer)
        except (OSError, ValueError, http.client.HTTPException):
            return "boots"
        return f"{said['phase']}: {said['message']}"


def is_ready(node: Mapping[str, Any]) -> bool:
    """Whether pods can run there."""
    conditions = {one["type"]: one["status"] for one in node["status"].get("conditions", ())}
    taints = {taint["key"] for taint in node["spec"].get("taints", ())}
    return conditions.get("Ready") == "True" and UNINITIALIZED not in taints
