"""Write a file to a majority of the store's hosts, and read it from any of them."""

import hashlib
import http.client
import secrets
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing, contextmanager, suppress
from typing import IO, Final

from kube_ha.node.base import limited_server
from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.parallel import parallel_map
from kube_ha.node.hosts.layout import STORE_FILES_PORT
from kube_ha.node.hosts.store.file_server import IDLE_SECONDS, chunks
from kube_ha.node.hosts.store.tls import CONNECT_SECONDS, Credentials

CLOCK_SECONDS: Final = 30.0
"""Time after which the hosts' clocks are read again."""
STEP_SECONDS: Final = 1.0


def connect(credentials: Credentials, address: str, timeout: float = IDLE_SECONDS) -> http.client.HTTPSConnection:
    """Connect to a host's file server, and allow the handshake as much time as that server does."""
    return credentials.connect(address, STORE_FILES_PORT, timeout, min(timeout, limited_server.LIFETIME_SECONDS))


class FileClient:
    """Every method raises `CloudError`. `addresses` returns the store's hosts, in order of preference."""

    def __init__(self, credentials: Credentials, addresses: Callable[[], Sequence[str]]) -> None:
        self._credentials, self._addresses = credentials, addresses
        self._clock: tuple[float, float] | None = None
        self._own_offset = 0.0

    def write(self, open_source: Callable[[], IO[bytes]]) -> tuple[str, int]:
        """Return a new file's name and size once a majority has the file on disk. Slower hosts finish afterwards."""
        with open_source() as source:
            digest = hashlib.file_digest(source, "sha256").hexdigest()  # type: ignore[call-overload]
            size = source.seek(0, 2)
        name, addresses = f"{digest}-{secrets.token_hex(4)}", self._addresses()
        pool = ThreadPoolExecutor(len(addresses))
        # Open all copies now, because the caller may delete the source as soon as this method returns.
        uploads = [pool.submit(self._send, address, name, open_source(), size) for address in addresses]
        pool.shutdown(wait=False)
        missing, errors = len(addresses) // 2 + 1, []
        for upload in as_completed(uploads):
            if error := upload.exception():
                errors.append(str(error))
            elif not (missing := missing - 1):
                return name, size
        raise CloudError(f"cannot write a file to a majority of the store's hosts ({'; '.join(sorted(errors))})")

    def read(self, name: str, target: IO[bytes]) -> None:
        """Copy a file to `target`. Skip damaged copies. Raise `NotFoundError` only if every host lacks the file."""
        errors: list[CloudError] = []
        for address in self._addresses():
            target.seek(0)
            target.truncate()
            digest = hashlib.sha256()
            try:
                with self._request(address, "GET", f"/files/{name}") as response:
                    for chunk in chunks(response, int(response.headers["Content-Length"])):
                        digest.update(chunk)
                        target.write(chunk)
            except CloudError as error:
                errors.append(error)
                continue
            if name.startswith(digest.hexdigest()):
                return
            errors.append(CloudError(f"{address}: the copy is damaged"))
        kind = NotFoundError if all(isinstance(error, NotFoundError) for error in errors) else CloudError
        raise kind(f"no host of the store provides the file {name} ({'; '.join(map(str, errors))})")

    def time(self) -> float:
        """Return the median of the hosts' clocks, so that one wrong clock cannot make all snapshots look expired."""
        # NTP often steps a new server's clock. The agent would then compare the new time with the cached old time.
        own_offset = time.time() - time.monotonic()
        is_stepped = abs(own_offset - self._own_offset) > STEP_SECONDS
        if self._clock is None or is_stepped or time.monotonic() - self._clock[0] > CLOCK_SECONDS:
            offsets = [offset for offset in parallel_map(self._offset, self._addresses()) if offset is not None]
            if not offsets:
                raise CloudError("cannot read the time, because no host of the store responds")
            self._clock, self._own_offset = (time.monotonic(), statistics.median_low(offsets)), own_offset
        return time.monotonic() + self._clock[1]

    def _offset(self, address: str) -> float | None:
        with suppress(CloudError), self._request(address, "GET", "/time", timeout=CONNECT_SECONDS) as response:
            return float(response.read()) - time.monotonic()
        return None

    def _send(self, address: str, name: str, source: IO[bytes], size: int) -> None:
        with source, self._request(address, "PUT", f"/files/{name}", source, size):
            pass

    @contextmanager
    def _request(
        self, address: str, method: str, path: str, body: IO[bytes] | None = None, size: int = 0,
        *, timeout: float = IDLE_SECONDS,
    ) -> Iterator[http.client.HTTPResponse]:  # fmt: skip
        try:
            with closing(connect(self._credentials, address, timeout)) as connection:
                connection.request(method, path, body, {"Content-Length": str(size)})
                with connection.getresponse() as response:
                    if response.status != http.client.OK:
                        kind = NotFoundError if response.status == http.client.NOT_FOUND else CloudError
                        raise kind(f"{address}: {response.read().decode(errors='replace')}")
                    yield response
        except (OSError, http.client.HTTPException) as error:
            raise CloudError(f"{address}: {describe_error(error)}") from None
