"""Tell a busy server from a hung server. Both fail health checks, but only a busy server keeps sending data."""

from contextlib import suppress
from typing import Final

from kube_ha.node.base import sock_diag
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.base.waiting import wait_until

PATH: Final = "/sending/"
"""Path on the agent's port at which a local HAProxy asks about ADDRESS:PORT."""
API_SILENT_SECONDS: Final = 1.2
ETCD_SILENT_SECONDS: Final = 0.5
"""A hung server has been silent for longer than these times when its connections are due to be closed."""
MIN_BYTES: Final = 1024
"""More than the acknowledgements of HTTP/2, which etcd sends even while defragmentation blocks its requests."""


def is_sending(address: str, port: int) -> bool:
    """Return whether a server is sending responses to this machine. A silent server causes no wait."""
    seconds = API_SILENT_SECONDS if port == API_PORT else ETCD_SILENT_SECONDS

    def connections() -> list[sock_diag.Connection]:
        return [found for found in sock_diag.established(port) if found.peer == address and found.received_bytes]

    def has_received() -> bool:
        return sum(found.received_bytes - before.get(found.identity, 0) for found in connections()) >= MIN_BYTES

    with suppress(OSError):  # Not every kernel supports sock_diag.
        first = connections()
        before = {found.identity: found.received_bytes for found in first}
        return any(found.silent_seconds < seconds for found in first) and wait_until(has_received, seconds, 0.1)
    return False
