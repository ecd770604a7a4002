"""Network namespaces: making, removing, and opening a socket inside one."""

import ctypes
import os
import threading
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from kube_ha.local.provider.commands import run

FOLDER = Path("/run/netns")
CLONE_NEWNET = 0x40000000
CONNECTIONS = 16384
"""Places in a machine's table of connections: as many as a machine with 2 GiB of memory has. Its agent reads all of
them several times a second, and the host's own table has sixteen times as many."""

T = TypeVar("T")


def names(prefix: str) -> list[str]:
    """Names of all namespaces that start with `prefix`."""
    return sorted(path.name for path in FOLDER.glob(f"{prefix}*")) if FOLDER.is_dir() else []


def path(name: str) -> Path:
    """The file that holds a namespace."""
    return FOLDER / name


def add(name: str) -> None:
    """Make a namespace whose loopback is up. Since Linux 6.2 it has a table of connections of its own."""
    # A namespace takes that from the one in which it was made, which is none of the host's.
    own_table = f"sysctl -qw net.ipv4.tcp_child_ehash_entries={CONNECTIONS}"
    run("unshare", "--net", "sh", "-c", f"{own_table}; exec ip netns add {name}")
    run("ip", "-n", name, "link", "set", "lo", "up")


def remove(name: str) -> None:
    """Remove a namespace, if it is there, and with it every interface inside."""
    if path(name).exists():
        run("ip", "netns", "delete", name)


def inside(name: str, call: Callable[[], T]) -> T:
    """The result of `call`, run in a namespace; sockets that it opens stay there."""
    answer: list[T] = []
    failure: list[BaseException] = []

    def enter() -> None:
        try:
            libc = ctypes.CDLL(None, use_errno=True)
            with path(name).open() as namespace:
                if libc.setns(namespace.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)
            answer.append(call())
        except BaseException as error:
            failure.append(error)

    # A thread of its own, which ends: the namespace belongs to a thread, and nothing else may run in this one later.
    thread = threading.Thread(target=enter)
    thread.start()
    thread.join()
    if failure:
        raise failure[0]
    return answer[0]
