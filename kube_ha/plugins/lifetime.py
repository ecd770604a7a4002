"""Keep a provider plugin running for as long as its Pulumi engine runs.

A killed engine sends no signal. The parent process is no reliable sign either, because it may be the language host.
"""

import socket
from collections.abc import Callable
from typing import Final

POLL_SECONDS: Final = 1.0
CONNECT_TIMEOUT: Final = 1.0


def wait_for_engine_exit(engine: str, wait_for_stop: Callable[[float], bool | None]) -> None:
    """Block until the Pulumi engine exits or a stop is requested.

    `engine` is the engine's host:port. `wait_for_stop` waits for the given seconds, and returns true if a stop was
    requested.
    """
    while not wait_for_stop(POLL_SECONDS) and is_listening(engine):
        pass


def is_listening(engine: str) -> bool:
    """Return whether the engine accepts connections. An engine that is too busy to respond counts as listening."""
    host, _, port = engine.rpartition(":")
    try:
        socket.create_connection((host, int(port)), timeout=CONNECT_TIMEOUT).close()
    except ConnectionRefusedError:
        return False
    except OSError:
        return True
    return True
