"""The probe, which sends a drill's test requests on a fixed schedule, without waiting for earlier responses.

The probe is a separate process (`python -m kube_ha.drills.clients.probe`), so the drill's own work never delays a
request. It reads its settings as one JSON line on standard input. It runs until standard input closes, so it cannot
outlive the drill.
"""

import asyncio
import contextlib
import itertools
import json
import os
import ssl
import sys
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Final, TextIO

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.http2 import SharedPool
from kube_ha.drills.clients.record import APPLICATION, ENDPOINT, Connection, Operation, Outcome, Record
from kube_ha.drills.clients.transport import Channel, ConnectError, Message, Pool, Response, request

NAMESPACE: Final = "kube-ha-drill"
REGISTERS: Final = 4
"""Number of ConfigMaps that the test clients read and overwrite for the linearizability check.

The check needs clients to share ConfigMaps, so the number is small. An even smaller number would cause frequent write
conflicts.
"""
LABEL: Final = "kube-ha.dev/drill"
"""Key of the Kubernetes label on the ConfigMaps that a drill creates."""
HEALTH: Final = "/health"
"""URL path that test clients request from the test application on the workers."""
JOURNALS: Final = 4
"""Number of groups into which a drill divides the ConfigMaps of its check for lost writes.

Each group has its own label value, so that the groups can be deleted in parallel. A single delete request would be
slow, because the API server deletes its ConfigMaps one at a time.
"""

STAGGER_SECONDS: Final = 0.004
"""Delay between the start times of the test clients, so that clients with the same interval do not send together."""

PRIORITY: Final = -15
"""Nice value of the process that sends the test requests. It is ignored if the process lacks permission.

The high priority imitates a real client, which has its own CPU and is not slowed down by the cluster.
"""

TIMEOUTS: Final = {Connection.NEW: 1.0, Connection.KEPT: 1.0, Connection.PATIENT: 60.0}


@dataclass(frozen=True)
class Stream:
    """A sequence of identical requests, one every `interval` seconds."""

    via: str
    host: str
    port: int
    connection: Connection
    operation: Operation
    interval: float
    timeout: float | None = None
    """Seconds to wait for a response. The default depends on the connection type."""


@dataclass(frozen=True)
class Plan:
    kubeconfig: str
    records: str
    streams: tuple[Stream, ...]


def streams(endpoint: tuple[str, int], masters: dict[str, tuple[str, int]], pace: float = 1.0) -> tuple[Stream, ...]:
    """Return the test clients of a drill. Each client repeats one kind of request at a fixed interval.

    Four main clients use the API endpoint every 100 ms. Two of them open a new connection for each request, and two
    reuse connections. Slower clients help with diagnosis. Some of these imitate client-go, and the others bypass the
    load balancer.

    The rates are low, because twice as many requests would saturate a two-core host. `pace` multiplies all intervals,
    which lowers the rates for larger clusters.
    """
    host, port = endpoint
    endpoint_streams = [
        Stream(ENDPOINT, host, port, Connection.NEW, Operation.CREATE, 0.1),
        Stream(ENDPOINT, host, port, Connection.NEW, Operation.READ, 0.1),
        Stream(ENDPOINT, host, port, Connection.KEPT, Operation.WRITE, 0.1),
        Stream(ENDPOINT, host, port, Connection.KEPT, Operation.READ, 0.1),
        Stream(ENDPOINT, host, port, Connection.PATIENT, Operation.WRITE, 0.4),
        Stream(ENDPOINT, host, port, Connection.PATIENT, Operation.READ, 0.4),
    ]
    direct_streams = [
        Stream(name, *address, Connection.NEW, operation, 1.0)
        for name, address in sorted(masters.items())
        for operation in (Operation.WRITE, Operation.READ)
    ]
    return tuple(replace(stream, interval=stream.interval * pace) for stream in (*endpoint_streams, *direct_streams))


def application_streams(address: str, port: int, pace: float) -> tuple[Stream, ...]:
    kinds = (Connection.NEW, Connection.KEPT)
    return tuple(Stream(APPLICATION, address, port, kind, Operation.READ, 0.1 * pace) for kind in kinds)


def register_name(number: int) -> str:
    return f"register-{number % REGISTERS}"


def journal_label(value: int) -> str:
    return f"journal-{value % JOURNALS}"


def entry_name(value: int) -> str:
    return f"entry-{value:08d}"


class Probe:
    def __init__(self, access: kubeconfig.Access, output: TextIO) -> None:
        self._tls: ssl.SSLContext = access.tls()
        self._http2_tls = access.tls("h2", "http/1.1")
        self._headers, self._server_name = access.headers(), access.server_name
        self._output = output
        self._values: Iterator[int] = itertools.count(1)
        self._running: set[asyncio.Task[None]] = set()
        self.late = 0.0
        """Longest time in seconds by which this process sent a request later than scheduled.

        A large value means that the drill's measurements are inaccurate.
        """

    async def drive(self, stream: Stream, first: float) -> None:
        """Send the test requests of `stream` at a fixed interval, until cancelled. `first` is the first send time."""
        pool = self._pool(stream)
        for turn in itertools.count():
            intended = first + turn * stream.interval
            await asyncio.sleep(intended - time.monotonic())
            self.late = max(self.late, time.monotonic() - intended)
            task = asyncio.create_task(self._send(stream, pool, turn, intended))
            self._running.add(task)
            task.add_done_callback(self._running.discard)

    def _pool(self, stream: Stream) -> Pool:
        if stream.connection is Connection.PATIENT:
            return SharedPool(stream.host, stream.port, self._http2_tls, self._server_name)
        if stream.via == APPLICATION:
            return Pool(stream.host, stream.port, None)
        return Pool(stream.host, stream.port, self._tls, server_name=self._server_name)

    async def cancel_pending(self) -> None:
        for task in self._running:
            task.cancel()
        await asyncio.gather(*self._running)

    async def _send(self, stream: Stream, pool: Pool, turn: int, intended: float) -> None:
        written = None if stream.operation is Operation.READ else next(self._values)
        key = entry_name(written) if stream.operation is Operation.CREATE and written else register_name(turn)
        message = self._message(stream, key, written)
        attempt = Attempt(pool, stream.connection)
        outcome, detail, response = await attempt.run(message, stream.timeout or TIMEOUTS[stream.connection])
        end = time.monotonic()
        value = written
        if response is not None and stream.operation is Operation.READ and stream.via != APPLICATION:
            value = register_value(response.json())
        self._output.write(
            Record(
                stream.via,
                stream.connection,
                stream.operation,
                key,
                value,
                intended,
                attempt.sent,
                end,
                outcome,
                detail,
            ).line()
        )

    def _message(self, stream: Stream, key: str, value: int | None) -> Message:
        path = f"/api/v1/namespaces/{NAMESPACE}/configmaps"
        content = {"data": {"value": str(value)}}
        host = f"{stream.host}:{stream.port}"
        if stream.via == APPLICATION:
            return request("GET", HEALTH, host, {})
        match stream.operation:
            case Operation.READ:
                return request("GET", f"{path}/{key}", host, self._headers)
            case Operation.WRITE:
                return request("PATCH", f"{path}/{key}", host, self._headers, content)
            case Operation.CREATE:
                metadata = {"name": key, "labels": {LABEL: journal_label(value or 0)}}
                return request("POST", path, host, self._headers, {"metadata": metadata} | content)


def register_value(configmap: dict[str, Any]) -> int | None:
    """Return the integer stored in a test ConfigMap, or None if no value has been written yet."""
    value = configmap.get("data", {}).get("value")
    return None if value is None else int(value)


class Attempt:
    """One request on one connection. `sent` is the send time, or None if the request was never sent."""

    def __init__(self, pool: Pool, connection: Connection) -> None:
        self._pool = pool
        self._kept = connection is not Connection.NEW
        self._wire: Channel | None = None
        self.sent: float | None = None

    async def run(self, message: Message, seconds: float) -> tuple[Outcome, str, Response | None]:
        """Send the request, with a timeout of `seconds`.

        Return the outcome, the HTTP status or error text, and the response (None unless the request succeeded).
        """
        try:
            async with asyncio.timeout(seconds):
                response = await self._exchange(message)
        except TimeoutError:
            return self._fail(Outcome.TIMED_OUT, f"no response within {seconds:g} s" if self.sent else "no connection")
        except ConnectError as error:
            return self._fail(Outcome.REFUSED, str(error))
        except (OSError, EOFError, ValueError) as error:
            return self._fail(Outcome.UNKNOWN, f"{type(error).__name__}: {error}")
        except asyncio.CancelledError:
            # The drill is over. Suppress the cancellation, so that the history includes a write that may still happen.
            return self._fail(Outcome.UNKNOWN, "pending when the drill ended")
        if self._kept and response.keep_alive and self._wire:
            self._pool.release(self._wire)
        elif self._wire:
            self._wire.abort()
        if 200 <= response.status < 300:
            return Outcome.ACKNOWLEDGED, str(response.status), response
        return (Outcome.REFUSED if response.status < 500 else Outcome.UNKNOWN), str(response.status), None

    async def _exchange(self, message: Message) -> Response:
        self._wire = await (self._pool.acquire() if self._kept else self._pool.connect())
        self.sent = time.monotonic()
        return await self._wire.exchange(message)

    def _fail(self, outcome: Outcome, detail: str) -> tuple[Outcome, str, None]:
        if self._wire:
            self._wire.abort()
        return outcome, detail, None


async def run(plan: Plan) -> Probe:
    """Send test requests until standard input closes, and return the finished `Probe`.

    Requests that are still in flight at the end are recorded with an unknown outcome.
    """
    with Path(plan.records).open("w", encoding="utf-8", buffering=1) as output:
        probe = Probe(kubeconfig.load(Path(plan.kubeconfig)).with_fast_handshakes(), output)
        start = time.monotonic() + 0.1
        async with asyncio.TaskGroup() as group:
            tasks = [
                group.create_task(
                    probe.drive(stream, start + stream.interval * (number % 2) / 2 + STAGGER_SECONDS * number)
                )
                for number, stream in enumerate(plan.streams)
            ]
            await asyncio.to_thread(sys.stdin.read)
            for task in tasks:
                task.cancel()
        await probe.cancel_pending()
    return probe


def encode(plan: Plan) -> str:
    return json.dumps(asdict(plan)) + "\n"


def decode(line: str) -> Plan:
    document = json.loads(line)
    decoded_streams = (
        Stream(
            **(stream | {"connection": Connection(stream["connection"]), "operation": Operation(stream["operation"])})
        )
        for stream in document["streams"]
    )
    return Plan(document["kubeconfig"], document["records"], tuple(decoded_streams))


def main() -> None:
    """Send a drill's test requests. The settings are one JSON line on standard input.

    At the end, print the CPU usage of this process and the longest delay in sending a request.
    """
    plan = decode(sys.stdin.readline())
    begin, started = time.monotonic(), time.process_time()
    with contextlib.suppress(OSError):
        os.setpriority(os.PRIO_PROCESS, 0, PRIORITY)
        # The probe has its own session, and the kernel schedules sessions by their autogroup nice value (sched(7)).
        Path("/proc/self/autogroup").write_text(str(PRIORITY), encoding="ascii")
    probe = asyncio.run(run(plan))
    seconds = time.monotonic() - begin
    print(json.dumps({"cpu": (time.process_time() - started) / seconds, "late_seconds": probe.late}), flush=True)


if __name__ == "__main__":
    main()
