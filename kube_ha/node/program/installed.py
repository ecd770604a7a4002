"""The programs on this machine, and the trial of a new one.

The running program replaces its own process with the new program, but leaves the link `working` as it is. The new
program moves that link when it has proved itself. If it exits, hangs or loses power before then, systemd therefore
starts the old program again.
"""

import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Final, NoReturn

from kube_ha.node.base.files import link, write
from kube_ha.node.base.programs import output_of
from kube_ha.node.program import launcher

UNPACKED: Final = "opt/kube-ha/unpacked"
RUNNING: Final = "opt/kube-ha/agent"
"""Link to the program that runs now. kube-ha's other services start from it."""
WORKING: Final = "opt/kube-ha/working"
"""Link to the last program that has worked on this machine."""
TRIAL: Final = "var/lib/kube-ha/program-trial.json"
TRIAL_VARIABLE: Final = "KUBE_HA_TRIAL"
NAME: Final = re.compile("[0-9a-f]{64}")

SERVICES: Final = tuple(f"kube-ha-{name}.service" for name in ("api-failover", "repair", "drain", "network", "store"))
"""The units that keep running the program in their own processes."""
STABLE_SECONDS: Final = 2.0
"""Time for which those units must keep running after a restart."""
TRIAL_SECONDS: Final = 540
"""Time after which the kernel ends a program that has neither passed nor failed its trial."""


class ProgramError(Exception):
    """A program cannot be downloaded, or systemd cannot restart its services."""


@dataclass(frozen=True)
class Trial:
    """The last attempt to run another program. Programs of different releases read this record."""

    program: str
    before: str
    request: str
    """Name of the revision or request that asked for the program."""
    started_at: float
    process: int
    notes: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """Values that the old program hands to the new one."""
    error: str = ""
    is_reported: bool = False
    """Whether the other machines know the result."""


def own_name() -> str:
    """Return the name of the running program, or an empty string if it runs from a clone."""
    name = Path(__file__).resolve().parents[3].name
    return name if NAME.fullmatch(name) else ""


class Installed:
    def __init__(self, root: Path = Path("/"), running: str | None = None) -> None:
        self._root = root
        self.running = own_name() if running is None else running
        self.is_on_trial = bool(os.environ.pop(TRIAL_VARIABLE, ""))
        self._restarted_at = float("-inf")

    @property
    def working(self) -> str:
        return self._target(WORKING)

    @property
    def last_trial(self) -> Trial | None:
        if not (file := self._root / TRIAL).is_file():
            return None
        saved = json.loads(file.read_bytes())
        return Trial(**{name: saved[name] for name in Trial.__dataclass_fields__.keys() & saved.keys()})

    def adopt(self) -> None:
        """Make kube-ha's other services run the same program as this process."""
        if self.running and self._target(RUNNING) != self.running:
            link(self._root / RUNNING, Path("/", UNPACKED, self.running))
            if services := self._services():
                output_of(["systemctl", "try-restart", *services], ProgramError, timeout=120, check=False)
                self._restarted_at = time.monotonic()

    def failed_service(self) -> str | None:
        """Return the error of a service that has exited since `adopt` restarted it, or None."""
        time.sleep(max(0, self._restarted_at + STABLE_SECONDS - time.monotonic()))
        for unit in self._services():
            shown = output_of(["systemctl", "show", "--property=NRestarts,SubState", unit], ProgramError, timeout=30)
            if "SubState=auto-restart" in shown or "NRestarts=0" not in shown.split():
                return f"{unit} exited: {_last_line(f'_SYSTEMD_UNIT={unit}', self._started_at())}"
        return None

    def start_trial(self, program: str, request: str, notes: Mapping[str, Any] | None = None) -> NoReturn:
        """Replace this process with another program. Raise `ProgramError` if that program cannot be downloaded."""
        self.fetch(program)
        reuse_bytecode(self._root / UNPACKED / self.running, self._root / UNPACKED / program)
        self._save(Trial(program, self.running, request, time.time(), os.getpid(), notes or {}))
        # The timer outlasts the exec, and its signal ends the process.
        signal.alarm(TRIAL_SECONDS)
        script = self._launcher()
        os.execve(script, [script, "try", program], {**os.environ, TRIAL_VARIABLE: "yes"})  # noqa: S606

    def fetch(self, program: str) -> None:
        """Download and verify a program that Pulumi has published. Raises `ProgramError`."""
        if not NAME.fullmatch(program):
            raise ProgramError(f"{program!r} is not a SHA-256. Find out who changed the configuration in the store")
        output_of([self._launcher(), "fetch", program], ProgramError, timeout=300, last_lines=2)

    def confirm(self) -> None:
        """Start this program from now on."""
        if self.running and self.working != self.running:
            link(self._root / WORKING, Path("/", UNPACKED, self.running))
        if self.is_on_trial:
            signal.alarm(0)
            self.is_on_trial = False

    def reject(self, error: str) -> NoReturn:
        """End this program's trial, so that systemd starts the working program."""
        if (trial := self.last_trial) is not None:
            self._save(replace(trial, error=error))
        raise SystemExit(f"this program failed its trial, so the previous program starts again: {error}")

    def failure(self, request: str) -> str | None:
        """Return why the trial for `request` has failed, or None."""
        trial = self.last_trial
        if trial is None or trial.request != request or self.is_on_trial or self.working == trial.program:
            return None
        if not trial.error:
            line = _last_line(f"_PID={trial.process}", trial.started_at) or "none. The machine may have restarted"
            self._save(trial := replace(trial, error=f"it exited or hung. Its last message: {line}"))
        return f"kube-ha's new program: {trial.error}"

    def mark_reported(self) -> None:
        if (trial := self.last_trial) is not None:
            self._save(replace(trial, is_reported=True, notes={}))

    def _started_at(self) -> float:
        return trial.started_at if (trial := self.last_trial) else 0.0

    def _launcher(self) -> str:
        return str(self._root / launcher.SCRIPT.lstrip("/"))

    def _services(self) -> list[str]:
        return [unit for unit in SERVICES if (self._root / "etc/systemd/system" / unit).exists()]

    def _target(self, path: str) -> str:
        return (self._root / path).readlink().name if (self._root / path).is_symlink() else ""

    def _save(self, trial: Trial) -> None:
        write(self._root / TRIAL, json.dumps(asdict(trial)).encode())


def reuse_bytecode(old: Path, new: Path) -> None:
    """Give a new program the compiled form of each unchanged module. Compiling would delay its start."""
    for compiled in old.glob("kube_ha/**/__pycache__/*.pyc"):
        path = compiled.relative_to(old)
        source = path.parents[1] / f"{path.name.partition('.')[0]}.py"
        with suppress(OSError):
            if (old / source).read_bytes() == (new / source).read_bytes():
                (new / path).parent.mkdir(exist_ok=True)
                (new / path).hardlink_to(compiled)


def _last_line(match: str, since: float) -> str:
    # With --since, systemd 252 takes --lines from the start.
    command = ["journalctl", "--boot", "--quiet", "--output=cat", f"--since=@{since:.6f}", match]
    result = subprocess.run(command, capture_output=True, errors="replace", check=False, timeout=30)
    return result.stdout.strip().rpartition("\n")[2][:1000]
