"""Tell a busy server from a hung server. Both fail health checks, but only a busy server still responds."""

import http.client
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import cache
from typing import Final

from kube_ha.node.base import sock_diag
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.etcd.etcd import METRICS_PORT

PATH: Final = "/sending/"
"""Path on the agent's port at which a local HAProxy asks about ADDRESS:PORT."""
API_SILENT_SECONDS: Final = 1.2
ETCD_SILENT_SECONDS: Final = 0.5
"""A hung server has been silent for longer than these times when its connections are due to be closed."""
MIN_BYTES: Final = 1024
"""More than the acknowledgements of HTTP/2, which etcd sends even while defragmentation blocks its requests."""


def is_sending(address: str, port: int) -> bool:
    """Return whether a server sends responses to this machine's clients, or to a patient request.

    A silent etcd member causes no wait, because all requests of an API server depend on it.
    """
    seconds = API_SILENT_SECONDS if port == API_PORT else ETCD_SILENT_SECONDS

    def connections() -> list[sock_diag.Connection]:
        with suppress(OSError):  # Not every kernel supports sock_diag.
            return [found for found in sock_diag.established(port) if found.peer == address and found.received_bytes]
        return []

    def has_received() -> bool:
        return sum(found.received_bytes - before.get(found.identity, 0) for found in connections()) >= MIN_BYTES

    first = connections()
    before = {found.identity: found.received_bytes for found in first}
    if port != API_PORT and not any(found.silent_seconds < seconds for found in first):
        return False
    with ThreadPoolExecutor(1) as pool:
        asked = pool.submit(_responds, address, port, seconds)
        return wait_until(lambda: (asked.done() and asked.result()) or has_received(), seconds, 0.1) or asked.result()


def _responds(address: str, port: int, seconds: float) -> bool:
    connection, path = http.client.HTTPConnection(address, METRICS_PORT, timeout=seconds), "/livez"
    if port == API_PORT:
        connection = http.client.HTTPSConnection(address, port, timeout=seconds, context=unverified_tls_context())
        path = "/livez?exclude=etcd"
    with suppress(OSError, http.client.HTTPException), closing(connection):
        connection.request("GET", path)
        return connection.getresponse().status == http.client.OK
    return False


@cache
def unverified_tls_context() -> ssl.SSLContext:
    """Return the TLS context that all health checks share. Never load credentials into it."""
    tls_context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls_context.check_hostname, tls_context.verify_mode = False, ssl.CERT_NONE
    return tls_context
