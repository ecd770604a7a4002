"""A balancer's real HAProxy before masters on loopback addresses."""

import shutil
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import pytest

from kube_ha.node.agent.machine.proxy import ask
from kube_ha.node.balancers import haproxy
from kube_ha.node.boot.machine import Peer, Role
from tests.rendering.conftest import BALANCERS, document, scripted


class Front:
    """Runs until `stack` ends. Unless it `asks` for /readyz, without TLS, a port that takes connections is enough."""

    def __init__(self, masters: Sequence[Peer], address: str, folder: Path, stack: ExitStack, *, asks: bool = False):
        binary = shutil.which("haproxy", path="/usr/sbin:/usr/bin")
        if binary is None:
            pytest.skip("haproxy is not installed")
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
        (folder / "cfg").write_text(scripted("\n".join(kept) + "\n", folder))
        process = subprocess.Popen([binary, "-db", "-f", folder / "cfg"], stderr=subprocess.DEVNULL)
        stack.callback(process.wait)
        stack.callback(process.terminate)

    def tell(self, command: str) -> None:
        """Give HAProxy a command as its administrator."""
        ask(command, str(self._socket))

    def up(self) -> list[str]:
        """Names of the masters that are in service."""
        return haproxy.up_servers(ask("show stat", str(self._socket))) if self._socket.exists() else []
