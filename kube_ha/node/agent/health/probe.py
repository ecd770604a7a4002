"""The `probe` step: a user's script can take this control plane node out of the load balancer.

`etcd/leader_check` reports the result to local load balancers, and `machine/status` to cloud load balancers. If the
script fails on every node, load balancers use all nodes, so that a broken script cannot cause an outage.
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
"""Name of the artifact that contains the script."""
ENVIRONMENT: Final = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"}
MOST_WRITTEN: Final = 1024**2
"""File size limit in bytes for the script, including its output, so that it cannot fill the disk."""
SHOWN: Final = 200
"""Maximum number of characters to show from the script's last output line."""


class Probe(Looking):
    """The step that runs the user's probe script. The result changes only after several consecutive runs agree."""

    name = "probe"
    pause_seconds = PROBE.interval_seconds

    def __init__(self) -> None:
        super().__init__()
        self._against = 0

    def applies(self, machine: Machine) -> bool:
        return any(artifact.name == ARTIFACT for artifact in machine.artifacts)

    def look(self, context: Context) -> None:
        """Run the script once. Raise `StepError` while the node is out of the load balancer."""
        path = next(artifact.path for artifact in context.machine.artifacts if artifact.name == ARTIFACT)
        failure = said(context.paths.root / path.lstrip("/"), PROBE.interval_seconds)
        self._against = 0 if (failure is None) is (context.unfit is None) else self._against + 1
        if self._against >= PROBE.threshold or (failure and context.unfit):
            context.unfit, self._against = failure, 0
        if context.unfit:
            raise StepError(f"load balancers skip this node because the stack's probe failed: {context.unfit}")


def said(script: Path, seconds: float) -> str | None:
    """Run the script and return its failure message, or None if it succeeds.

    The script runs as an unprivileged user, so it cannot read the cluster's keys. Its process group is killed when it
    exits or after `seconds`.
    """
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
            return f"timed out after {seconds:g} s"
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        if status == 0:
            return None
        output.seek(0)
        last_line = output.read().decode(errors="replace").strip().rpartition("\n")[2].strip()
    outcome = f"exit status {status}" if status > 0 else f"killed by signal {-status}"
    return f"{outcome}: {last_line[:SHOWN]}" if last_line else outcome
