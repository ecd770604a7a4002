"""Identify host processes by PID and start time, so that a reused PID is never mistaken for the original process."""

import contextlib
import os
import select
from collections.abc import Iterator
from pathlib import Path

from pydantic import BaseModel, ConfigDict

from kube_ha.local.linux.pidfd import open_process, send_signal

POWER_OFF_SIGNAL = 38
"""SIGRTMIN+4, which makes systemd as PID 1 shut down cleanly (systemd(1), SIGNALS).

It is a number because this module is also imported on macOS, which has no SIGRTMIN.
"""


class Process(BaseModel):
    model_config = ConfigDict(frozen=True)

    pid: int
    started: int
    """Start time of the process, in clock ticks since the host booted (field 22 of /proc/<pid>/stat)."""

    def alive(self) -> bool:
        """Return whether the process is running and is not a zombie."""
        fields = stat(self.pid)
        return fields is not None and fields[0] not in "ZX" and int(fields[19]) == self.started

    def send(self, number: int) -> None:
        with self._pidfd() as pidfd:
            if pidfd is not None:
                with contextlib.suppress(ProcessLookupError):
                    send_signal(pidfd, number)

    def wait(self, seconds: float, wake: int | None = None) -> bool:
        """Wait up to `seconds` for the process to exit, and return whether it exited.

        The wait ends early if the file descriptor `wake` becomes readable.
        """
        with self._pidfd() as pidfd:
            if pidfd is None:
                return True
            poll = select.poll()
            for descriptor in (pidfd, wake):
                if descriptor is not None:
                    poll.register(descriptor, select.POLLIN)
            ready = {descriptor for descriptor, _ in poll.poll(seconds * 1000)}
        if pidfd not in ready:
            return False
        with contextlib.suppress(ChildProcessError):
            os.waitpid(self.pid, os.WNOHANG)
        return True

    @contextlib.contextmanager
    def _pidfd(self) -> Iterator[int | None]:
        try:
            pidfd = open_process(self.pid)
        except ProcessLookupError:
            yield None
            return
        try:
            # Compare the start time after opening the pidfd, which keeps referring to the same process.
            yield pidfd if self.alive() else None
        finally:
            os.close(pidfd)


def stat(pid: int) -> list[str] | None:
    """Return the fields of /proc/<pid>/stat starting at field 3 (state), or None if the process does not exist."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except FileNotFoundError, ProcessLookupError:
        return None


def process(pid: int) -> Process:
    fields = stat(pid)
    if fields is None:
        raise ProcessLookupError(f"no process {pid}")
    return Process(pid=pid, started=int(fields[19]))


def children(pid: int) -> list[int]:
    try:
        return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    except FileNotFoundError, ProcessLookupError:
        return []


def descendants(pid: int) -> Iterator[int]:
    for child in children(pid):
        yield child
        yield from descendants(child)


def arguments(pid: int) -> list[str]:
    """Return a process's command line, or an empty list if the process does not exist."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_text(errors="replace").rstrip("\0").split("\0")
    except FileNotFoundError, ProcessLookupError:
        return []
