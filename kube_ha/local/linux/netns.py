"""Create and remove network namespaces, and run code inside them."""

import ctypes
import os
import threading
from collections.abc import Callable
from pathlib import Path

from kube_ha.local.linux.commands import run

FOLDER = Path("/run/netns")
CLONE_NEWNET = 0x40000000
CONNECTIONS = 16384
"""Number of buckets in a local machine's own TCP connection hash table.

A real machine with 2 GiB of memory has the same number. The kube-ha agent scans the whole table several times a second.
Scanning the host's table instead would be slow, because it is sixteen times larger.
"""


def names(prefix: str) -> list[str]:
    return sorted(path.name for path in FOLDER.glob(f"{prefix}*")) if FOLDER.is_dir() else []


def path(name: str) -> Path:
    return FOLDER / name


def add(name: str) -> None:
    """Create a namespace with its loopback interface up. On Linux 6.2 or newer, it gets its own TCP hash table."""
    # A namespace inherits this setting from its creator. A temporary namespace leaves the host's setting unchanged.
    own_table = f"sysctl -qw net.ipv4.tcp_child_ehash_entries={CONNECTIONS}"
    run("unshare", "--net", "sh", "-c", f"{own_table}; exec ip netns add {name}")
    run("ip", "-n", name, "link", "set", "lo", "up")


def remove(name: str) -> None:
    if path(name).exists():
        run("ip", "netns", "delete", name)


def run_inside[T](name: str, call: Callable[[], T]) -> T:
    """Run `call` in a namespace and return the result. Sockets that `call` opens stay in the namespace."""
    result: list[T] = []
    failure: list[BaseException] = []

    def enter() -> None:
        try:
            libc = ctypes.CDLL(None, use_errno=True)
            with path(name).open() as namespace:
                if libc.setns(namespace.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)
            result.append(call())
        except BaseException as error:
            failure.append(error)

    # setns changes the calling thread's namespace, so use a new thread that runs nothing else.
    thread = threading.Thread(target=enter)
    thread.start()
    thread.join()
    if failure:
        raise failure[0]
    return result[0]
