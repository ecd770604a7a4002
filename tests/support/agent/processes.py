"""Run the agent's etcd unit as a plain process, without systemd."""

import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from kube_ha.local.linux.processes import arguments
from kube_ha.node.base.systemd import OUTPUT_LINES, ServiceError
from kube_ha.node.base.waiting import wait_until

HANG_SECONDS = 120

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


class Processes:
    """`Services` for one machine's etcd. All machines of a test share the loopback device."""

    def __init__(self, log: Path) -> None:
        self._log = log
        self._runs: list[tuple[float, int]] = []
        """Start time and log offset of each run since the machine booted."""
        self._units: dict[str, str] = {}
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def install(self, unit: str, content: str) -> bool:
        changed = self._units.get(unit) != content
        self._units[unit] = content
        return changed

    def start(self, unit: str, *, wait: bool = True) -> None:
        if self.active(unit):
            return
        content = self._units[unit]
        condition = re.search(r"^ExecCondition=\+/bin/sh -c '(.*)'$", content, re.M)
        assert condition is not None
        if subprocess.run(["sh", "-c", condition[1]], check=False).returncode != 0:
            return
        command = re.search(r"^ExecStart=(.*)$", content, re.M)
        assert command is not None
        binary, option = command[1].split()
        configuration = Path(option.removeprefix("--config-file="))
        with self._log.open("ab") as log:
            self._runs.append((time.monotonic(), log.tell()))
            self._running[unit] = subprocess.Popen(
                [binary, f"--config-file={_on_loopback(configuration)}"], stdout=log, stderr=log
            )

    def restart(self, unit: str, *, wait: bool = True) -> None:
        self.stop(unit)
        self.start(unit, wait=wait)

    def reload(self, unit: str) -> None:
        raise AssertionError(f"the agent reloaded {unit}, but these machines run only etcd, which cannot reload")

    def stop(self, unit: str) -> None:
        if unit not in self._units:
            raise ServiceError(f"systemctl stop {unit}: Unit {unit} not loaded.")
        if unit in self._running:
            self._running[unit].terminate()
            self._running.pop(unit).wait(10)

    def kill(self, unit: str) -> None:
        """Kill the process and forget earlier runs, as a machine failure would."""
        self._runs.clear()
        if unit in self._running:
            self._running[unit].kill()
            self._running.pop(unit).wait(10)

    def pause(self, unit: str, seconds: float) -> None:
        self._running[unit].send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self._running[unit].send_signal(signal.SIGCONT)

    def output_end(self, unit: str, since: float) -> str:
        start = next((offset for at, offset in self._runs if at >= since), None)
        output = "" if start is None else self._log.read_bytes()[start:].decode(errors="replace")
        return "\n".join(output.splitlines()[-OUTPUT_LINES:])

    def active(self, unit: str) -> bool:
        return unit in self._running and self._running[unit].poll() is None


def _on_loopback(configuration: Path) -> Path:
    """Adapt the configuration to a shared 127.0.0.1, which is the source of all connections and cannot serve all
    metrics.
    """
    options = json.loads(configuration.read_text())
    options["listen-metrics-urls"] = options["listen-metrics-urls"].split(",")[0]
    options["peer-transport-security"]["skip-client-san-verification"] = True
    # With non-loopback addresses, each member connects from its own address, so a test can isolate it.
    options["feature-gates"] += ",SetMemberLocalAddr=true"
    adapted = configuration.with_name("loopback.json")
    adapted.write_text(json.dumps(options))
    return adapted


def eventually(condition: Callable[[], object], what: str) -> None:
    """Wait until `condition()` is true. The time limit only ends a test that hangs."""
    assert wait_until(condition, HANG_SECONDS, 0.1), f"not within {HANG_SECONDS} s: {what}"


def is_running(*command: str) -> bool:
    """Return whether any process has exactly this command line."""
    return any(arguments(int(entry.name)) == list(command) for entry in Path("/proc").glob("[0-9]*"))


def in_namespaces(*command: str | Path, timeout: float = 60) -> list[str]:
    """Run a command in new network, mount and PID namespaces, and return its output lines."""
    if os.geteuid() != 0:
        pytest.skip("needs root")
    # Mount a new /proc. With the host's /proc, nsenter would enter the host process that has the same ID.
    unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
    answer = subprocess.run([*unshare, *command], capture_output=True, text=True, check=False, timeout=timeout)
    assert answer.returncode == 0, answer.stderr
    return answer.stdout.splitlines()
