"""The `startup-gate` step: refuse connections to an API server that has not loaded its RBAC rules yet.

Such a server answers permitted requests with HTTP 403, which clients do not retry. Health checks do not prevent this:
pods connect through the Service `kubernetes`, and load balancers use all nodes when none is ready.
"""

import math
import shutil
import time
from pathlib import Path
from typing import Final

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.programs import output_of
from kube_ha.node.base.step import Context, StepError
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.kubernetes import static_pods
from kube_ha.node.kubernetes.api_server import can_authorize

TABLE: Final = "kube-ha-startup-gate"
HOLD_SECONDS: Final = 15
"""Time after which the rules expire, so that they do not outlive the agent."""
RENEW_SECONDS: Final = 5.0
PATIENCE_SECONDS: Final = 60.0
"""Time after its first response at which an API server gets clients anyway, because it may need their repair."""
RESTORE_SECONDS: Final = 30.0
"""Time after an etcd restore in which all API servers are expected to start."""

OPEN: Final = f"table ip {TABLE}\ndelete table ip {TABLE}\n"
REFUSE: Final = "tcp dport @ports tcp flags & (syn | ack) == syn fib daddr type local reject with tcp reset"
CLOSED: Final = f"""{OPEN}\
table ip {TABLE} {{
  set ports {{
    typeof tcp dport
    timeout {HOLD_SECONDS}s
    elements = {{ {API_PORT} }}
  }}
  chain input {{
    type filter hook input priority filter - 10
    iifname != "lo" {REFUSE}
  }}
  chain output {{
    type filter hook output priority filter - 10
    meta skuid != 0 {REFUSE}
    ct status dnat {REFUSE}
  }}
}}
"""
"""Rules that let only root on this machine connect directly, as the agent, the kubelet and the controllers do."""
DELAYING: Final = CLOSED.replace("reject with tcp reset", "drop")
"""Rules that make clients wait, for a restore, during which no other API server could serve them.

client-go doubles its pause after each refused watch, so controllers would act on the old data for up to two minutes
after the restore. After a connection that only takes long, they read the restored data within seconds.
"""


class StartupGate(PeriodicStep):
    name = "startup-gate"
    pause_seconds = 0.2

    def __init__(self) -> None:
        super().__init__()
        self._serving: list[int] = []
        """The processes of the API server for which the gate is open."""
        self._closed_at = -math.inf
        self._answered_at = math.inf
        self._is_new = True

    def look(self, context: Context) -> None:
        if self._serving and all(Path(f"/proc/{process}/exe").exists() for process in self._serving):
            return
        if not context.paths.authority.is_file() or not shutil.which("nft"):
            return
        running, now = static_pods.processes(static_pods.API_SERVER), time.monotonic()
        verdict = can_authorize(context.machine.address, context.paths.authority) if running else None
        if verdict is False:
            self._answered_at = min(self._answered_at, now)
        # A restarted agent must not shut out the clients of a server that is only busy.
        is_unknown, self._is_new = self._is_new and verdict is None, False
        if running and (verdict or is_unknown or now - self._answered_at > PATIENCE_SECONDS):
            load_rules(OPEN)
            self._serving, self._closed_at, self._answered_at = running, -math.inf, math.inf
        elif now - self._closed_at > RENEW_SECONDS:
            load_rules(DELAYING if now - context.restoring_at < RESTORE_SECONDS else CLOSED)
            self._serving, self._closed_at = [], now


def is_closed() -> bool:
    """Return whether the gate keeps clients away from this machine's API server."""
    command = ["nft", f"get element ip {TABLE} ports {{ {API_PORT} }}"]
    return bool(shutil.which("nft") and output_of(command, StepError, timeout=HOLD_SECONDS, check=False))


def load_rules(script: str) -> None:
    output_of(["nft", "--file", "-"], StepError, timeout=HOLD_SECONDS, stdin=script)
