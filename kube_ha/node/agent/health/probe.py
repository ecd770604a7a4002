"""The step `probe`: a script of the user's has a say in whether load balancers lead to this master.

They hear it from the agent: `etcd/leader_check` tells local balancers, `machine/status` a cloud's. If every
master's script says no, they lead to all of them: a check that is wrong must not be the outage.
"""

import os
import signal
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.step import Context, StepError
from kube_ha.node.boot.machine import Machine
from kube_ha.node.health import PROBE

ARTIFACT: Final = "probe"
"""Name of the script among a master's artifacts."""
ENVIRONMENT: Final = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"}
MOST_WRITTEN: Final = 1024**2
"""Bytes of a file, and so of what it says: a script that goes astray does not fill the disk."""
SHOWN: Final = 200
"""Characters of what it said last."""


class Probe(Looking):
    """On masters that have a script. Several answers in a row change the verdict."""

    name = "probe"
    pause_seconds = PROBE.interval_seconds

    def __init__(self) -> None:
        super().__init__()
        self._against = 0

    def applies(self, machine: Machine) -> bool:
        return any(artifact.name == ARTIFACT for artifact in machine.artifacts)

    def look(self, context: Context) -> None:
        """Ask it once. Raises `StepError` as long as load balancers leave this master out."""
        path = next(artifact.path for artifact in context.machine.artifacts if artifact.name == ARTIFACT)
        refusal = said(context.paths.root / path.lstrip("/"), PROBE.interval_seconds)
        self._against = 0 if (refusal is None) is (context.unfit is None) else self._against + 1
        if self._against >= PROBE.threshold or (refusal and context.unfit):
            context.unfit, self._against = refusal, 0
        if context.unfit:
            raise StepError(f"load balancers leave this node out, as the stack's probe says no: {context.unfit}")


def said(script: Path, seconds: float) -> str | None:
    """Why the script says no; None where it says yes. It reads no key of the cluster's, and ends after so many seconds
    with all that it started."""
    command = ["prlimit", f"--fsize={MOST_WRITTEN}", str(script)]
    identity: Mapping[str, Any] = {} if os.geteuid() else {"user": "nobody", "group": "nogroup", "extra_groups": []}
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd="/", env=ENVIRONMENT,
            start_new_session=True, **identity,
        )  # fmt: skip
        try:
            status = process.wait(seconds)
        except subprocess.TimeoutExpired:
            return f"it did not end within {seconds:g} s"
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        if status == 0:
            return None
        output.seek(0)
        last = output.read().decode(errors="replace").strip().rpartition("\n")[2].strip()
    how = f"exit status {status}" if status > 0 else f"ended by signal {-status}"
    return f"{how}: {last[:SHOWN]}" if last else how
