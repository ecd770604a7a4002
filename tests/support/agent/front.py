"""The real HAProxy of a balancer, and of a master's passthrough, before servers on loopback addresses."""

import re
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import pytest

from kube_ha.node.agent.backup.throwaway import free_ports
from kube_ha.node.agent.machine.proxy import query_haproxy
from kube_ha.node.balancers import haproxy
from kube_ha.node.boot.machine import Machine, Peer, Role
from kube_ha.node.etcd import local_proxy
from tests.support.agent.script_clock import ScriptClock
from tests.support.rendering.fixtures import BALANCERS, document, scripted


def start(configuration: str, folder: Path, stack: ExitStack, clock: ScriptClock | None = None) -> None:
    """HAProxy runs until `stack` ends."""
    binary = shutil.which("haproxy", path="/usr/sbin:/usr/bin")
    if binary is None:
        pytest.skip("haproxy is not installed")
    if clock:
        clock.install()
    # The test decides which servers are healthy. On a busy host, a late answer must not count as a failed check.
    (folder / "cfg").write_text(re.sub(r"timeout check \d+ms", "timeout check 1h", configuration))
    process = stack.enter_context(subprocess.Popen([binary, "-db", "-f", folder / "cfg"], stderr=subprocess.DEVNULL))
    stack.callback(process.terminate)


def start_passthrough(machine: Machine, folder: Path, stack: ExitStack, clock: ScriptClock | None = None) -> int:
    """The port of this machine's; its administrator's socket is `admin.sock` in the folder."""
    (port,) = free_ports(1)
    text = local_proxy.render(machine).replace(local_proxy.SOCKET, str(folder / "admin.sock"))
    text = text.replace("127.0.0.1:2379", f"127.0.0.1:{port}")
    start(scripted(text, folder, local_proxy.BACKEND), folder, stack, clock)
    return port


class Front:
    """Runs until `stack` ends. Unless it `asks` for /readyz, without TLS, a port that takes connections is enough."""

    def __init__(
        self,
        masters: Sequence[Peer],
        address: str,
        folder: Path,
        stack: ExitStack,
        *,
        asks: bool = False,
        clock: ScriptClock | None = None,
    ):
        self._socket = folder / "admin.sock"
        machine = document(Role.BALANCER, BALANCERS[0])
        assert machine.balancing is not None
        balancing = machine.balancing.model_copy(update={"masters": tuple(masters)})
        text = haproxy.render(machine.model_copy(update={"balancing": balancing})).partition("listen metrics")[0]
        for ours, here in (
            (haproxy.SOCKET, str(self._socket)),
            ("check-ssl verify none", ""),
            ("bind :6443", f"bind {address}:6443"),
        ):
            assert ours in text
            text = text.replace(ours, here)
        kept = [line for line in text.splitlines() if asks or ("httpchk" not in line and "http-check" not in line)]
        start(scripted("\n".join(kept) + "\n", folder), folder, stack, clock)

    def tell(self, command: str) -> None:
        """Give HAProxy a command as its administrator."""
        query_haproxy(command, str(self._socket))

    def up(self) -> list[str]:
        """Names of the masters that are in service."""
        return haproxy.up_servers(query_haproxy("show stat", str(self._socket))) if self._socket.exists() else []
