"""The requests of a drill's tenant and bystander. Each runs in its own process until its standard input closes."""

import base64
import http.client
import itertools
import json
import random
import socket
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, NamedTuple

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.tenants.accounts import BYSTANDER, TENANT, config_map, config_maps


class Load(NamedTuple):
    connections: int
    object_bytes: int | None
    """Size of each new ConfigMap, or None for lists."""
    most_requests: int


LOADS: Final = {
    "lists": Load(60, None, 100_000),
    "large-objects": Load(2, 1_000_000, 1500),
    "small-objects": Load(12, 100, 200_000),
}
LISTED: Final = Load(4, 20_000, 500)
"""The objects that a storm lists."""

BYSTANDER_TIMEOUT_SECONDS: Final = 5.0
BYSTANDER_PAUSE_SECONDS: Final = 0.25
RETRY_SECONDS: Final = 1.0


class Client:
    """A ServiceAccount's client. Each thread keeps one connection."""

    def __init__(self, access: kubeconfig.Access, token: str, timeout: float) -> None:
        self._access = replace(access, certificate=None, key=None, token=token)
        self._tls, self._timeout, self._thread = self._access.tls(), timeout, threading.local()

    def send(self, path: str, body: bytes | None) -> int:
        """Send a GET or a POST, and return the HTTP status. Return 0 without a complete response."""
        access = self._access
        connection = vars(self._thread).setdefault("connection", http.client.HTTPConnection(access.host, access.port))
        try:
            if connection.sock is None:
                with socket.create_connection((access.host, access.port), self._timeout) as plain:
                    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    connection.sock = self._tls.wrap_socket(plain, server_hostname=access.server_name or access.host)
            # client-go asks for compressed lists too. Plain lists saturate this process before the API servers.
            headers = access.headers() | ({"Content-Type": "application/json"} if body else {"Accept-Encoding": "gzip"})
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            while response.read(1 << 20):
                pass
        except OSError, http.client.HTTPException:
            connection.close()
            return 0
        return int(response.status)


def send_load(client: Client, load: Load, stop: threading.Event) -> Counter[int]:
    """Send the load until it is complete or `stop` is set. Return the number of responses with each status."""
    content = base64.b64encode(random.randbytes((load.object_bytes or 0) * 3 // 4)).decode()  # noqa: S311 - filler
    body = json.dumps(config_map(content)).encode() if content else None
    numbers, statuses = itertools.count(), list[int]()

    def send() -> None:
        while not stop.is_set() and next(numbers) < load.most_requests:
            statuses.append(status := client.send(config_maps(TENANT), body))
            if not is_success(status):
                stop.wait(RETRY_SECONDS)

    threads = [threading.Thread(target=send, daemon=True) for _ in range(load.connections)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads) and not stop.wait(0.2):
        pass
    return Counter(statuses[:])


def stand_by(client: Client, stop: threading.Event) -> list[tuple[float, list[int]]]:
    """Write and read at a fixed rate, with one retry. Return the seconds and the statuses of each request."""
    path, body = config_maps(BYSTANDER), json.dumps(config_map("bystander")).encode()

    def request(number: int) -> tuple[float, list[int]]:
        arguments, started = (path, body) if number % 2 else (f"{path}?limit=1", None), time.monotonic()
        statuses = [client.send(*arguments)]
        # Clients do not retry a 403.
        if statuses[0] in (0, http.client.TOO_MANY_REQUESTS) or statuses[0] >= http.client.INTERNAL_SERVER_ERROR:
            time.sleep(RETRY_SECONDS)
            statuses.append(client.send(*arguments))
        return time.monotonic() - started, statuses

    def numbers() -> Iterator[int]:
        return itertools.takewhile(lambda _: not stop.wait(BYSTANDER_PAUSE_SECONDS), itertools.count())

    with ThreadPoolExecutor(64) as pool:
        return list(pool.map(request, numbers()))


def is_success(status: int) -> bool:
    return status in (http.client.OK, http.client.CREATED)


def main() -> None:
    plan, stop = json.loads(sys.stdin.readline()), threading.Event()

    def await_end() -> None:
        sys.stdin.read()
        stop.set()

    waiting = threading.Thread(target=await_end)
    waiting.start()
    access = kubeconfig.load(Path(plan["kubeconfig"]))
    result: Any = (
        send_load(Client(access, plan["token"], 60), LOADS[plan["load"]], stop)
        if plan["load"]
        else stand_by(Client(access, plan["token"], BYSTANDER_TIMEOUT_SECONDS), stop)
    )
    waiting.join()
    print(json.dumps(result), flush=True)


if __name__ == "__main__":
    main()
