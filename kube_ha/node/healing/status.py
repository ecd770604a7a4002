"""Publish this machine's status in a file, on an HTTP endpoint and to the cloud."""

import io
import json
import re
import threading
import time
from contextlib import suppress
from dataclasses import asdict
from functools import lru_cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Final

from kube_ha.node.balancers import activity
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.files import write
from kube_ha.node.base.limited_server import LimitedServer, RequestReader
from kube_ha.node.base.messages import describe_error, describe_phase, printable
from kube_ha.node.base.step import Context
from kube_ha.node.base.timeouts import AGENT_PORT, READINESS_PATH
from kube_ha.node.healing import component_metrics
from kube_ha.node.healing.agent_status import Status
from kube_ha.node.healing.component_checks import PORTS
from kube_ha.node.keys.expiry import days_left
from kube_ha.node.kubernetes.api.kubectl import ReadError
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.overload import subjects

METRICS: Final = "text/plain; version=0.0.4"
SERVER: Final = re.compile(rf"{activity.PATH}([\d.]+):(\d{{1,4}})")

REPORT_SECONDS: Final = 30.0
"""Interval at which an unchanged status is reported to the cloud again."""
RELAY_SECONDS: Final = 1.0
"""Time for which a component's metrics are reused, so that clients cannot keep the component busy."""


class Reporter:
    def __init__(self, context: Context) -> None:
        self._context = context
        self._last_status: Status | None = None
        self._reported = 0.0
        self._warning_subjects: set[str] = set()

    @property
    def last_status(self) -> Status | None:
        return self._last_status

    def publish(self, *, ready: bool, phase: str, message: str, reason: str = "") -> None:
        """Publish the status if it changed. Also report it to the cloud every `REPORT_SECONDS`.

        `reason` is one of `codes.REASONS`, or empty.
        """
        # Warnings quote the cluster's objects, and Pulumi prints this message.
        context, now, message = self._context, time.monotonic(), printable(message)
        warnings = tuple(context.warnings)
        self._warning_subjects.update(warnings)
        for subject in self._warning_subjects:
            context.metrics.set("concern", subject in warnings, {"subject": subject})
        status = Status(
            machine=context.machine.name,
            ready=ready,
            phase=phase,
            message=message,
            template=context.instance.template,
            incarnation=context.instance.id,
            fit=context.probe_failure is None,
            lacks_memory=any(subject in warnings for subject in subjects.LACK_OF_MEMORY),
            codes=(*warnings, reason) if reason else warnings,
        )
        changed = status != self._last_status
        if changed:
            # A full disk must not stop the agent or its reports to the cloud.
            try:
                write(context.paths.run / "status.json", json.dumps(asdict(status)).encode(), mode=0o644)
            except OSError as error:
                context.log.changed("status file", describe_error(error))
            context.metrics.set("ready", ready)
            context.log.changed("status", f"{'ready' if ready else 'not ready'}, {describe_phase(phase, message)}")
        if changed or now - self._reported > REPORT_SECONDS:
            try:
                days = days_left(context.paths.root, context.metrics)
                context.cloud.report(
                    ready=ready, phase=phase, message=message, certificate_days=days, concerns=status.codes
                )
                self._reported = now
            except CloudError as error:
                context.log.changed("cloud", str(error))
        self._last_status = status


class Server(LimitedServer, ThreadingHTTPServer):
    """The HTTP server on `AGENT_PORT`."""


def serve(context: Context, reporter: Reporter, port: int = AGENT_PORT) -> ThreadingHTTPServer:
    """Start the status server in a background thread.

    It serves `/status` as JSON and `/metrics` for Prometheus. It also serves `/readyz`, which a cloud load balancer
    uses if the user has a health check script, and `/source`, which shows a test pod whether it is masqueraded. It uses
    plain HTTP on all addresses, because no response contains a secret.
    """
    relaying = {component: threading.Lock() for component in map(str, PORTS)}

    @lru_cache(maxsize=len(PORTS))
    def relayed(component: str, _period: float) -> str:
        return component_metrics.read(context, component)

    class Handler(BaseHTTPRequestHandler):
        def setup(self) -> None:
            super().setup()
            self.rfile.close()
            self.rfile = io.BufferedReader(RequestReader(self.connection))

        def handle(self) -> None:
            # A health check that timed out has closed its connection. A traceback would only clutter the agent's log.
            with suppress(ConnectionError):
                super().handle()

        def do_GET(self) -> None:
            if self.path == "/metrics":
                self._answer(METRICS, context.metrics.render())
            elif (component := self.path.removeprefix("/metrics/")) in PORTS:
                self._relay(component)
            elif self.path == READINESS_PATH:
                reason = context.probe_failure or not_ready(context.machine.address, context.paths.authority)
                self.send_error(503) if reason else self._answer("text/plain", "ok")
            elif self.path == "/status" and reporter.last_status is not None:
                self._answer("application/json", json.dumps(asdict(reporter.last_status)))
            elif (asked := SERVER.fullmatch(self.path)) and self.client_address[0] == "127.0.0.1":
                is_sending = activity.is_sending(asked[1], int(asked[2]))
                self._answer("text/plain", "ok") if is_sending else self.send_error(404)
            elif self.path == "/source":
                self._answer("text/plain", self.client_address[0])
            else:
                self.send_error(404)

        def _relay(self, component: str) -> None:
            try:
                with relaying[component]:
                    metrics = relayed(component, time.monotonic() // RELAY_SECONDS)
                self._answer(METRICS, metrics)
            except ReadError as error:
                self.send_error(502, str(error))

        def _answer(self, kind: str, content: str) -> None:
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(content.encode())))
            self.end_headers()
            self.wfile.write(content.encode())

        def log_message(self, format: str, *args: object) -> None:  # noqa: A002 the base class's name
            """Do not log requests."""

    Handler.timeout = 5
    server = Server(("", port), Handler)
    threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 5}, daemon=True).start()
    return server
