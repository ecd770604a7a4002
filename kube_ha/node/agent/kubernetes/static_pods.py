"""Pods as processes, the control plane's above all: found, and ended."""

import contextlib
import os
import signal
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Final

MANIFESTS: Final = "etc/kubernetes/manifests"
API_SERVER: Final = "kube-apiserver"
ELECTED: Final = ("kube-scheduler", "kube-controller-manager")
"""The components that elect a leader, so that another node takes over."""

PODS_SECONDS: Final = 4.0
"""For the other pods of a machine that goes down. A container whose first process is a shell ignores SIGTERM, and
systemd would wait for it for 90 s."""


class StopError(Exception):
    """A component did not end in time."""


def processes(component: str, proc: Path = Path("/proc")) -> list[int]:
    """Process ids of a component; the kubelet starts one."""
    return [int(folder.name) for folder in proc.iterdir() if folder.name.isdigit() and _program(folder) == component]


def terminate(component: str) -> None:
    """End a component cleanly; the kubelet starts it again."""
    _signal(processes(component), signal.SIGTERM)


def end(component: str) -> None:
    """End a component that hangs; the kubelet starts it again."""
    _signal(processes(component), signal.SIGKILL)


def end_pods(proc: Path = Path("/proc")) -> None:
    """End whatever the kubelet has started, which must have ended itself."""
    _signal(in_pods(proc), signal.SIGTERM)
    end = time.monotonic() + PODS_SECONDS
    while (left := in_pods(proc)) and time.monotonic() < end:
        time.sleep(0.1)
    _signal(left, signal.SIGKILL)


def in_pods(proc: Path = Path("/proc")) -> list[int]:
    """Process ids of what runs in pods, by the control group that the kubelet gives them."""
    return [int(folder.name) for folder in proc.iterdir() if folder.name.isdigit() and b"/kubepods" in _group(folder)]


def await_end(component: str, seconds: float) -> None:
    """Wait until there is no process of a component.

    Raises:
        StopError: there still is after `seconds`.
    """
    end = time.monotonic() + seconds
    while processes(component):
        if time.monotonic() > end:
            raise StopError(f"{component} did not end within {seconds:.0f} s")
        time.sleep(0.2)


def _signal(processes: Iterable[int], number: signal.Signals) -> None:
    for process in processes:
        # It may have ended since we looked.
        with contextlib.suppress(ProcessLookupError):
            os.kill(process, number)


def _group(folder: Path) -> bytes:
    try:
        return (folder / "cgroup").read_bytes()
    except OSError:
        return b""


def _program(folder: Path) -> str:
    try:
        return Path((folder / "cmdline").read_bytes().split(b"\0")[0].decode(errors="replace")).name
    except OSError:
        # It ended while we looked.
        return ""
