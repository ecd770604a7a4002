"""Upload this machine's heartbeat (a summary of its status) to the bucket when it changes, and once a minute."""

import re
import time
from contextlib import suppress
from typing import Final

from kube_ha.node.base import codes
from kube_ha.node.base.background import Background
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.etcd.client import metrics_page
from kube_ha.node.etcd.record import Keys
from kube_ha.node.etcd.slow import sync_times
from kube_ha.node.healing import heartbeat
from kube_ha.node.healing.status import Reporter
from kube_ha.node.keys.expiry import expiry_times

CHECK_SECONDS: Final = 10.0
"""Interval between checks of the etcd member's state, which cost a request."""
POLL_SECONDS: Final = 2.0
"""Interval between checks for a changed status or warning."""
TIMEOUT_SECONDS: Final = 2.0


class HeartbeatWriter:
    def __init__(self, context: Context, reporter: Reporter) -> None:
        self._context = context
        self._reporter = reporter
        self._written: heartbeat.Heartbeat | None = None
        self._state: object = None
        self._checked = 0.0

    def start(self) -> None:
        """Start a thread that uploads this machine's status, so that a slow bucket cannot delay the main loop."""
        Background(self._context, "heartbeat", self.poll, POLL_SECONDS).start()

    def poll(self) -> None:
        state = (self._reporter.last_status, dict(self._context.warnings))
        if state != self._state or time.monotonic() - self._checked >= CHECK_SECONDS:
            self._state, self._checked = state, time.monotonic()
            self.write(time.time())

    def write(self, now: float) -> None:
        context, status, last = self._context, self._reporter.last_status, self._written
        if status is None:
            return
        machine = context.machine
        warnings = dict(context.warnings)
        current = heartbeat.Heartbeat(
            time=now,
            instance=status.incarnation,
            template=status.template,
            ready=status.ready,
            phase=status.phase,
            message=status.message,
            codes=(*warnings, *codes.REASONS.intersection(status.codes)),
            warnings=warnings,
            culprits=dict(context.culprits),
            kubernetes_version=machine.kubernetes.version.removeprefix("v") if machine.role is Role.MASTER else "",
            etcd=read_member(machine.address) if machine.carries_member else None,
            certificate_expiry=min(expiry_times(context.paths.root).values(), default=None),
        )
        is_recent = last and 0 <= now - last.time < heartbeat.REPEAT_SECONDS
        if last and is_recent and last.model_copy(update={"time": now}) == current:
            return
        # Other steps report a bucket that cannot be reached.
        with suppress(CloudError):
            context.cloud.put(Keys(machine.uid).heartbeat(machine.name), current.encode())
            self._written = current


def read_member(address: str) -> heartbeat.EtcdMember | None:
    """Return an etcd member's state from its metrics, or None if the member does not respond."""
    try:
        if (metrics := metrics_page.fetch(address, TIMEOUT_SECONDS)) is None:
            return None
        sample = sync_times.parse(metrics)
    except ValueError:
        return None
    version = re.search(r'^etcd_server_version\{server_version="([^"]+)"', metrics, re.MULTILINE)
    return heartbeat.EtcdMember(version=version[1] if version else "", leader=sample.leads, learner=not sample.votes)
