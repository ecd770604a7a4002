"""Clients of the API, as pods and people have them: what a fault does to each.

Runs alone, also as a pod's program: `python3 service_clients.py ADDRESS PORT SECONDS`. Prints one line of JSON: client
→ requests, each as its time, how long it took, and what was wrong with it. Only the standard library.
"""

import http.client
import json
import socket
import ssl
import sys
import threading
import time

PERIOD_SECONDS = 0.2
KEPT = 6
"""So many that some lead to the master that is harmed."""
NEW_SECONDS = 10.0
NOTICED_SECONDS = 1.0
KEPT_SECONDS = 60.0
"""How long a request may take, and from when on it counts. The last is longer than client-go needs to notice silence,
which is 45 s."""


Said = dict[str, list[tuple[float, float, str]]]


def felt(said: Said, since: float) -> dict[str, float]:
    """Client → seconds from a fault until the last request ended that it harmed, or the last client that only listened
    was told."""
    return {
        client: max(
            (begun + took - since for begun, took, problem in found if problem or harmed(client, took)), default=0
        )
        for client, found in said.items()
    }


def harmed(client: str, took: float) -> bool:
    """Whether a request that succeeded is one that a client has noticed."""
    return client != "idle" and took > NOTICED_SECONDS


def connect(address: str, port: int, timeout: float) -> http.client.HTTPSConnection:
    """A connection that is not made yet. It asks who answers, not whether that is the right one."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return http.client.HTTPSConnection(address, port, timeout=timeout, context=context)


def ask(connection: http.client.HTTPSConnection) -> str:
    """What is wrong with the answer; nothing when all is well."""
    try:
        connection.request("GET", "/livez")
        answer = connection.getresponse()
        answer.read()
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        return type(error).__name__
    return "" if answer.status == http.client.OK else str(answer.status)


def new(address: str, port: int, until: float, said: list[tuple[float, float, str]]) -> None:
    """A connection for each request, whatever became of the one before."""

    def one(begun: float) -> None:
        connection = connect(address, port, NEW_SECONDS)
        problem = ask(connection)
        connection.close()
        said.append((begun, time.time() - begun, problem))

    asking = []
    while time.time() < until:
        asking.append(threading.Thread(target=one, args=(time.time(),)))
        asking[-1].start()
        time.sleep(PERIOD_SECONDS)
    for each in asking:
        each.join()


def kept(address: str, port: int, until: float, said: list[tuple[float, float, str]]) -> None:
    """One connection for all requests, as long as it lasts."""
    connection = connect(address, port, KEPT_SECONDS)
    while (begun := time.time()) < until:
        problem = ask(connection)
        said.append((begun, time.time() - begun, problem))
        time.sleep(PERIOD_SECONDS)


def idle(address: str, port: int, until: float, said: list[tuple[float, float, str]]) -> None:
    """One that only listens, as a watch does, and asks after 30 s of silence whether anybody is there."""
    connection = connect(address, port, KEPT_SECONDS)
    problem, begun = ask(connection), time.time()
    if connection.sock is not None:
        for option, value in ((socket.TCP_KEEPIDLE, 30), (socket.TCP_KEEPINTVL, 15), (socket.TCP_KEEPCNT, 1)):
            connection.sock.setsockopt(socket.IPPROTO_TCP, option, value)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.sock.settimeout(max(until - begun, 0.1))
        try:
            problem = "" if connection.sock.recv(1) else "closed"
        except TimeoutError:
            # The kernel's own, after its questions, has a number.
            problem = "" if time.time() >= until else "silent"
        except OSError as error:
            problem = type(error).__name__
    said.append((begun, time.time() - begun, problem))


def main(address: str, port: int, seconds: float) -> None:
    """All of them, for so long."""
    said: Said = {"new": [], "kept": [], "idle": []}
    until = time.time() + seconds
    clients = [(new, "new"), *[(kept, "kept"), (idle, "idle")] * KEPT]
    threads = [threading.Thread(target=run, args=(address, port, until, said[name])) for run, name in clients]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(json.dumps(said))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
