"""Print the progress of the machines' agents, which respond even before the API is up."""

import http.client
import json
import sys
import threading
import time
import urllib.request
from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.base.timeouts import AGENT_PORT
from tests.emulation.runs.region.loop import Region
from tests.emulation.runs.region.machine import Machine

PAUSE_SECONDS: Final = 2.0


def print_changes(region: Region) -> None:
    """Print each machine's status changes in the background, until the region is closed."""

    def watch() -> None:
        last_status: dict[str, str] = {}
        while region.is_open():
            for identity, machine in list(region.machines.items()):
                if (current := status(machine)) != last_status.get(identity):
                    last_status[identity] = current
                    elapsed = time.monotonic() - machine.started_at
                    print(f"  {elapsed:4.0f} s  {machine}: {current:.150}", file=sys.stderr, flush=True)
            time.sleep(PAUSE_SECONDS)

    threading.Thread(target=watch, daemon=True).start()


def status(machine: Machine) -> str:
    """Return the phase and message of a machine's agent, or `boots` if the agent does not respond."""
    try:
        with urllib.request.urlopen(f"http://{machine.instance.address}:{AGENT_PORT}/status", timeout=1) as response:
            report: Mapping[str, Any] = json.load(response)
    except OSError, ValueError, http.client.HTTPException:
        return "boots"
    return f"{report['phase']}: {report['message']}"
