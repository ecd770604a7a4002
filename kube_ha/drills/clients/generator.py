"""Send background API requests during a drill, and record their outcomes.

A YAML file defines the requests and their rate. The generator is a separate process (`python -m
kube_ha.drills.clients.generator`). It runs until standard input closes.
"""

import asyncio
import json
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Final, TextIO

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.load import Declaration, Request, requests
from kube_ha.drills.clients.transport import ConnectError, Pool, request

TIMEOUT: Final = 5.0


def requests_due(elapsed: float, sent: int, qps: int, burst: int) -> tuple[int, int]:
    """Return two numbers: the requests to send now, and the overdue requests to drop.

    At most `burst` requests are sent at once. Any further overdue requests are dropped.
    """
    behind = int(elapsed * qps) - sent
    return min(behind, burst), max(0, behind - burst)


def acknowledged_share(lines: Iterable[str], until: float) -> float | None:
    """Return the success rate of the background requests up to the time `until`, from 0 to 1.

    Requests that were dropped instead of sent count as failed. Return None if there were no requests.
    """
    intended = acknowledged = 0
    for line in lines:
        at, count, succeeded = json.loads(line)
        if at < until:
            intended += count
            acknowledged += succeeded
    return acknowledged / intended if intended else None


class Generator:
    def __init__(self, access: kubeconfig.Access, declaration: Declaration, output: TextIO) -> None:
        self._access, self._declaration, self._output = access, declaration, output
        self._pool = Pool(access.host, access.port, access.tls(), server_name=access.server_name)
        self._open: set[asyncio.Task[None]] = set()

    async def run(self) -> None:
        begin, sent = time.monotonic(), 0
        stream = requests(self._declaration)
        while True:
            to_send, dropped = requests_due(
                time.monotonic() - begin, sent, self._declaration.qps, self._declaration.burst
            )
            if dropped:
                self._write(dropped, 0)
            for _ in range(to_send):
                task = asyncio.create_task(self._send(next(stream)))
                self._open.add(task)
                task.add_done_callback(self._open.discard)
            sent += to_send + dropped
            await asyncio.sleep(1 / self._declaration.qps)

    async def _send(self, load_request: Request) -> None:
        message = request(
            load_request.method, load_request.path, self._access.host, self._access.headers(), load_request.body
        )
        connection = None
        try:
            async with asyncio.timeout(TIMEOUT):
                connection = await self._pool.acquire()
                response = await connection.exchange(message)
        except OSError, EOFError, ConnectError, TimeoutError:
            if connection:
                connection.abort()
            self._write(1, 0)
            return
        if response.keep_alive:
            self._pool.release(connection)
        # Count 404 and 409 as success. Failed requests are not retried, so an object may already exist or be missing.
        self._write(1, int(response.status < 300 or response.status in {404, 409}))

    def _write(self, count: int, succeeded: int) -> None:
        self._output.write(json.dumps([time.monotonic(), count, succeeded]) + "\n")


async def run(config: Path, declaration: Declaration, output: Path) -> None:
    with output.open("w", encoding="utf-8", buffering=1) as lines:
        task = asyncio.create_task(Generator(kubeconfig.load(config), declaration, lines).run())
        await asyncio.to_thread(sys.stdin.read)
        task.cancel()


def main() -> None:
    """Run the load generator with the settings on the first line of standard input.

    The line is a JSON object with `kubeconfig` (a path), `declaration` (the load to generate) and `output` (a path).
    """
    plan = json.loads(sys.stdin.readline())
    declaration = Declaration.model_validate(plan["declaration"])
    asyncio.run(run(Path(plan["kubeconfig"]), declaration, Path(plan["output"])))


if __name__ == "__main__":
    main()
