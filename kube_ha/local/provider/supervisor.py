"""The supervisor: the long-lived process that is the local cloud. It starts with the first resource, and ends by itself
when nothing is left.

Started again, it adopts the machines that run. One whose code is older than what is on disk hands over to a new one at
the next request. A resource belongs to the provider process that creates it until that confirms it: if the process dies
before, the resource is removed.
"""

import contextlib
import fcntl
import os
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from kube_ha.local.provider import host_kernel
from kube_ha.local.provider.cloud import Cloud
from kube_ha.local.provider.control import Control
from kube_ha.local.provider.interrupts import Interrupts
from kube_ha.local.provider.state import State

LINGER = 3.0
"""Seconds without any resource after which it ends."""
TICK = 0.5
LOCK_TIMEOUT = 10.0
"""Seconds to wait for another supervisor that is ending."""
INOTIFY_INSTANCES = 1024
"""systemd, containerd and the kubelet of each machine take several; the kernel's usual 128 is for one cluster."""
INOTIFY_FILE = Path("/proc/sys/fs/inotify/max_user_instances")


class AlreadyRunningError(Exception):
    """Another supervisor serves this root."""


def main(root: Path) -> None:
    """Be the supervisor of `root` until nothing is left, or until SIGTERM, which leaves all machines running.

    Raises:
        AlreadyRunningError: there is one already.
    """
    root.mkdir(parents=True, exist_ok=True, mode=0o700)
    # Files of a machine, such as /etc/resolv.conf, must be readable by its services whatever the user's umask is.
    os.umask(0o022)
    interrupts = Interrupts()
    with _only_one(root):
        print(f"{time.strftime('%F %T')} supervisor, pid {os.getpid()}", flush=True)
        cloud = Cloud(root)
        _raise_inotify_limit(cloud)
        cloud.adopt()
        server = Control(cloud).server(root / "supervisor.sock")
        threading.Thread(target=server.serve_forever, name="control API", daemon=True).start()
        _serve_until_idle(cloud, interrupts)
        server.shutdown()
        server.server_close()
        if not cloud.state.resources:
            leave_nothing(root, cloud.state)
        # Last, because `make down` returns when the socket is gone.
        (root / "supervisor.sock").unlink(missing_ok=True)


def _serve_until_idle(cloud: Cloud, interrupts: Interrupts) -> None:
    idle_since = time.monotonic()
    while not interrupts.wait(TICK):
        if cloud.state.resources:
            idle_since = time.monotonic()
        elif time.monotonic() - idle_since > LINGER:
            return
        # Each time: the supervisor of another root puts the limit back when it ends.
        _raise_inotify_limit(cloud)
        cloud.roll()
        if any(resource.is_orphan for resource in list(cloud.state.resources.values())):
            for urn in cloud.remove_all(lambda resource: resource.is_orphan):
                print(f"removed {urn}: whoever was creating it is gone", flush=True)


def _raise_inotify_limit(cloud: Cloud) -> None:
    limit = int(INOTIFY_FILE.read_text())
    if limit < INOTIFY_INSTANCES:
        with cloud.lock:
            cloud.state.inotify_instances = cloud.state.inotify_instances or limit
            cloud.save()
        INOTIFY_FILE.write_text(str(INOTIFY_INSTANCES))


def leave_nothing(root: Path, records: State) -> None:
    """Put the host's own settings back and remove the supervisor's files, once no resource is left."""
    host_kernel.restore()
    if records.inotify_instances is not None:
        INOTIFY_FILE.write_text(str(records.inotify_instances))
    for file in ("state.json", "supervisor.log", "wrapping.key"):
        (root / file).unlink(missing_ok=True)
    with contextlib.suppress(OSError):
        (root / "networks").rmdir()


@contextlib.contextmanager
def _only_one(root: Path) -> Iterator[None]:
    file = root / "supervisor.lock"
    deadline = time.monotonic() + LOCK_TIMEOUT
    while True:
        lock = file.open("a+")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            lock.close()
            if time.monotonic() > deadline:
                raise AlreadyRunningError(f"another supervisor holds {file}") from None
            time.sleep(0.1)
            continue
        # The one before may have removed the file that is locked here: then this lock holds nobody off.
        if file.exists() and os.fstat(lock.fileno()).st_ino == file.stat().st_ino:
            break
        lock.close()
    lock.truncate(0)
    lock.write(str(os.getpid()))
    lock.flush()
    try:
        yield
    finally:
        file.unlink()
        lock.close()
        with contextlib.suppress(OSError):
            root.rmdir()
        sys.stdout.flush()
