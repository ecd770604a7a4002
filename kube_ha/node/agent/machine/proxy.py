"""A proxy on this machine: with a configuration that its own program accepts, running with what is written."""

import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Final

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.step import Context, StepError
from kube_ha.node.balancers import haproxy

SOCKET_SECONDS: Final = 1.0


def install(context: Context, path: str, content: str, judge: tuple[str, ...]) -> bool:
    """Write a configuration that its own program accepts; whether it changed.

    Raises:
        StepError: it does not; the one that runs stays.
    """
    target = context.paths.root / path.lstrip("/")
    # Validating takes as much as a second proxy does, and agents come here in every round until a master is ready.
    if target.is_file() and target.read_bytes() == content.encode():
        return False
    with tempfile.TemporaryDirectory() as folder:
        candidate = Path(folder) / target.name
        # Keepalived refuses what others could write, and warns of what they could execute.
        write(candidate, content.encode(), mode=0o644)
        answer = subprocess.run([*judge, str(candidate)], capture_output=True, text=True, check=False, timeout=30)
    if answer.returncode != 0:
        raise StepError(f"{judge[0]} refuses {path}: {(answer.stdout + answer.stderr).strip()}")
    return write(target, content.encode(), mode=0o644)


def start(context: Context, unit: str, *, changed: bool, restart: bool) -> None:
    """Running with what is written now; connections outlive a reload, not a restart."""
    if not context.services.active(unit):
        context.services.start(unit)
        context.log("balancer", f"{unit} started")
    elif restart:
        context.services.restart(unit)
    elif changed:
        context.services.reload(unit)


def ask(command: str, path: str = haproxy.SOCKET) -> str:
    """HAProxy's answer on an admin socket. Raises `OSError`."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(SOCKET_SECONDS)
        connection.connect(path)
        connection.sendall(f"{command}\n".encode())
        with connection.makefile("r") as answer:
            return answer.read()
