"""Entry point of the language host. It prints its port and serves the Pulumi engine until it is stopped."""

import os
import signal
import sys
import threading
import time
from concurrent import futures
from importlib.util import find_spec, module_from_spec
from typing import NoReturn

# Install the handlers before the slow imports. The engine may interrupt the host at once, and it would print the
# traceback of an unhandled signal.
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: os._exit(0))

ENGINE = os.getppid()

# Load only the protocol's modules. The packages above them would import the whole SDK, twice in each Pulumi command.
for package in ("pulumi", "pulumi.runtime", "pulumi.runtime.proto"):
    if spec := find_spec(package):
        sys.modules[package] = module_from_spec(spec)

import grpc  # noqa: E402
from pulumi.runtime.proto import language_pb2_grpc  # noqa: E402

from .server import EXIT_DELAY_SECONDS, Host  # noqa: E402

UNLIMITED = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1)]
# Each policy pack and local provider uses one thread for as long as it runs.
THREADS = 64
POLL_SECONDS = 1.0


def main() -> None:
    """Serve the engine whose address is the last command-line argument."""
    host = Host(sys.argv[-1])
    server = grpc.server(futures.ThreadPoolExecutor(THREADS), options=UNLIMITED)
    language_pb2_grpc.add_LanguageRuntimeServicer_to_server(host, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    for number in (signal.SIGINT, signal.SIGTERM):
        # A second signal would deadlock a handler that waits for the children itself.
        signal.signal(number, lambda *_: threading.Thread(target=shut_down, args=(host,)).start())
    threading.Thread(target=follow_engine, args=(host,), daemon=True).start()
    print(port, flush=True)
    server.wait_for_termination()


def follow_engine(host: Host) -> None:
    """Wait until the Pulumi engine's process ends, then exit. Polling is needed, because a killed engine sends no
    signal.
    """
    while os.getppid() == ENGINE:
        time.sleep(POLL_SECONDS)
    shut_down(host)


def shut_down(host: Host) -> NoReturn:
    host.children.terminate_all()
    time.sleep(EXIT_DELAY_SECONDS)
    os._exit(0)


main()
