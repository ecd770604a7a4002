"""Supervise the system programs that the emulated region needs, such as dnsmasq and HAProxy."""

import contextlib
import subprocess
from pathlib import Path


class RegionError(Exception):
    """A part of the emulated region failed. The message names the part and includes its last log lines."""


class Services:
    """Background processes by name, each with its own log file."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, *command: str) -> None:
        with self.log(name).open("ab") as log:
            self._running[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, name: str) -> None:
        """Kill a service. Do nothing if it is not running."""
        process = self._running.pop(name, None)
        if process is not None:
            with contextlib.suppress(ProcessLookupError):
                process.kill()
            process.wait()

    def check(self) -> None:
        for name, process in self._running.items():
            if process.poll() is not None:
                last_lines = "\n".join(self.log(name).read_text(errors="replace").splitlines()[-10:])
                raise RegionError(
                    f"{name} ({process.args!s:.60}) exited with status {process.returncode}:\n{last_lines}"
                )

    def log(self, name: str) -> Path:
        return self.folder / f"{name}.log"

    def close(self) -> None:
        for name in list(self._running):
            self.stop(name)
