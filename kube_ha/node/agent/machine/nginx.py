"""Nginx on a balancer. It asks no master whether it is ready, so the agent does, and has it lead to those that are."""

import os
import signal
import socket
import subprocess
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.node.agent.machine.checked import Checked
from kube_ha.node.agent.machine.proxy import SOCKET_SECONDS, install, start
from kube_ha.node.balancers import nginx
from kube_ha.node.balancers.haproxy import UNIT

MOST_WORKERS: Final = 16
"""Beyond them the oldest ends with its connections: masters that come and go under an overload leave one after another
behind, each with 5 to 6 MiB (measured), and the machine has 256."""


class Nginx(Checked):
    """A change of masters is a reload."""

    name = "Nginx"

    def _start(self, up: Collection[str]) -> None:
        self._lead(up, restart=self._context.services.install(UNIT, nginx.service()))

    def _lead(self, up: Collection[str], *, restart: bool = False) -> None:
        configuration = nginx.render(self._context.machine, up)
        # One that was written, and not taken because Nginx was just being started, is taken the next time.
        changed = install(self._context, nginx.CONFIGURATION, configuration, nginx.JUDGE) or self._leads_to is None
        if changed:
            end_old_workers(self._context.paths.root / nginx.PID_FILE.lstrip("/"))
        start(self._context, UNIT, changed=changed, restart=restart)

    def _ping(self) -> None:
        with socket.create_connection(("127.0.0.1", nginx.STATUS_PORT), SOCKET_SECONDS) as connection:
            if not connection.recv(16):
                raise ConnectionError("Nginx says nothing")


def end_old_workers(pid_file: Path) -> None:
    """Make room for one more, before a reload: after it, the new worker may not be there yet."""
    if not pid_file.is_file():  # It is just being started.
        return
    found = subprocess.run(
        ["pgrep", "--parent", pid_file.read_text().strip()], capture_output=True, text=True, check=False
    )
    for worker in found.stdout.split()[: 1 - MOST_WORKERS]:
        with suppress(ProcessLookupError):
            os.kill(int(worker), signal.SIGTERM)
