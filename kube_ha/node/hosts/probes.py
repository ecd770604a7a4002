"""Test a new host's disk and the ports between hosts, before the host starts any service."""

import os
import socket
import tempfile
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.kubernetes import startup_gate

TIMEOUT_SECONDS: Final = 2.0
SYNCS: Final = 50
Port = Sequence[str | int]
"""An address, `tcp` or `udp`, and a port number."""


def sync_milliseconds(folder: Path) -> float:
    """Return the 90th percentile of the time to flush a small write, which is how etcd writes its log."""
    times = []
    with tempfile.TemporaryFile(dir=folder) as file:
        for _ in range(SYNCS):
            os.write(file.fileno(), bytes(2048))
            started = time.monotonic()
            os.fsync(file.fileno())
            times.append(time.monotonic() - started)
    return sorted(times)[SYNCS * 9 // 10] * 1000


def listen(ports: Sequence[Port], sockets: ExitStack) -> None:
    """Answer on the ports until `sockets` closes."""
    for address, protocol, number in ports:
        listener = sockets.enter_context(_socket(protocol))
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((address, number))
        if protocol == "tcp":
            listener.listen(1024)
        else:
            listener.settimeout(0.1)
            echo = threading.Thread(target=_echo, args=(listener,), daemon=True)
            echo.start()
            sockets.callback(echo.join)
            sockets.callback(listener.close)


def is_blocked(port: Port, source: str) -> bool:
    """Return whether the host with the address `source` cannot use the port."""
    address, protocol, number = port
    # The startup gate would let this test through, although the API server is down for all other hosts.
    if (address, protocol, number) == (source, "tcp", API_PORT) and startup_gate.is_closed():
        return True
    with _socket(protocol) as probe:
        probe.settimeout(TIMEOUT_SECONDS)
        try:
            # VXLAN uses the host's address. For the other programs, the route chooses the source.
            if protocol == "udp":
                probe.bind((source, 0))
            probe.connect((address, number))
            if protocol == "udp":
                for _ in range(3):
                    probe.send(b"kube-ha")
                probe.recv(16)
        except OSError:
            return True
    return False


def _socket(protocol: object) -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM)


def _echo(listener: socket.socket) -> None:
    while listener.fileno() >= 0:
        with suppress(OSError):
            listener.sendto(*listener.recvfrom(16))
