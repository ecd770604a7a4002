"""API clients with new, reused and idle connections, which record the impact of a fault.

The module also runs in a pod, so it may use only the standard library: `python3 service_clients.py ADDRESS PORT
SECONDS`. It prints one line of JSON with the requests of each client, as start time, duration and error.
"""

import http.client
import json
import socket
import ssl
import sys
import threading
import time

PERIOD_SECONDS = 0.2
KEPT, IDLE = 6, 30
"""Numbers of reused and of idle connections. In all but 1 of 190,000 runs, an idle one leads to the node that fails."""
NEW_SECONDS = 10.0
NOTICED_SECONDS = 1.0
KEPT_SECONDS = 60.0
"""Timeout on a reused connection. It is longer than the 45 s that client-go needs to detect a silent connection."""


Requests = dict[str, list[tuple[float, float, str]]]


def impact_seconds(requests: Requests, since: float) -> dict[str, float]:
    """Return for each client the seconds from the fault to the end of its last failed or slow request."""
    return {
        client: max(
            (
                start + duration - since
                for start, duration, problem in client_requests
                if problem or is_slow(client, duration)
            ),
            default=0,
        )
        for client, client_requests in requests.items()
    }


def is_slow(client: str, took: float) -> bool:
    """Return whether a successful request was slow enough for the client to notice."""
    return client != "idle" and took > NOTICED_SECONDS


def connect(address: str, port: int, timeout: float) -> http.client.HTTPSConnection:
    """Return an unopened connection that does not verify the server's certificate."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return http.client.HTTPSConnection(address, port, timeout=timeout, context=context)


def request_livez(connection: http.client.HTTPSConnection) -> str:
    """Request `/livez`, and return the error, or an empty string on success."""
    try:
        connection.request("GET", "/livez")
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        return type(error).__name__
    return "" if response.status == http.client.OK else str(response.status)


def new(address: str, port: int, until: float, requests: list[tuple[float, float, str]]) -> None:
    """Send each request on a new connection, without waiting for the previous request."""

    def send(start: float) -> None:
        connection = connect(address, port, NEW_SECONDS)
        problem = request_livez(connection)
        connection.close()
        requests.append((start, time.time() - start, problem))

    threads = []
    while time.time() < until:
        threads.append(threading.Thread(target=send, args=(time.time(),)))
        threads[-1].start()
        time.sleep(PERIOD_SECONDS)
    for thread in threads:
        thread.join()


def kept(address: str, port: int, until: float, requests: list[tuple[float, float, str]]) -> None:
    """Send all requests on one connection, and reconnect only after an error."""
    connection = connect(address, port, KEPT_SECONDS)
    while (start := time.time()) < until:
        problem = request_livez(connection)
        requests.append((start, time.time() - start, problem))
        time.sleep(PERIOD_SECONDS)


def idle(address: str, port: int, until: float, requests: list[tuple[float, float, str]]) -> None:
    """Keep an idle connection like a watch does, with a TCP keepalive probe after 30 s."""
    connection = connect(address, port, KEPT_SECONDS)
    problem, start = request_livez(connection), time.time()
    if connection.sock is not None:
        for option, value in ((socket.TCP_KEEPIDLE, 30), (socket.TCP_KEEPINTVL, 15), (socket.TCP_KEEPCNT, 1)):
            connection.sock.setsockopt(socket.IPPROTO_TCP, option, value)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.sock.settimeout(max(until - start, 0.1))
        try:
            problem = "" if connection.sock.recv(1) else "closed"
        except TimeoutError:
            # A timeout before the deadline comes from the failed keepalive probe.
            problem = "" if time.time() >= until else "silent"
        except OSError as error:
            problem = type(error).__name__
    requests.append((start, time.time() - start, problem))


def main(address: str, port: int, seconds: float) -> None:
    """Run all clients for `seconds`, and print their requests."""
    requests: Requests = {"new": [], "kept": [], "idle": []}
    until = time.time() + seconds
    clients = [(new, "new"), *[(kept, "kept")] * KEPT, *[(idle, "idle")] * IDLE]
    threads = [threading.Thread(target=run, args=(address, port, until, requests[name])) for run, name in clients]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(json.dumps(requests))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
