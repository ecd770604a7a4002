"""A circuit breaker for AWS clients. An unresponsive service costs one timeout per loop, so etcd checks still run."""

import time
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ConnectTimeoutError, EndpointConnectionError, ReadTimeoutError

SILENT_SECONDS: Final = 5.0
"""How long calls fail immediately after a timeout. One loop iteration reads the bucket several times."""

UNANSWERED: Final = (ConnectTimeoutError, EndpointConnectionError, ReadTimeoutError)


class SilentServiceError(BotoCoreError):  # type: ignore[misc]
    """The call was skipped because the service recently failed to respond."""

    # Omit the elapsed time. The agent logs only changed messages, and this message would change every time.
    fmt = "{service} is not responding; retrying every {pause:.0f} s"


class Silence:
    """The circuit breaker for one boto3 client."""

    def __init__(self) -> None:
        self._since: float | None = None

    def watch(self, client: Any) -> None:
        """Make the client's calls fail immediately while its service is unresponsive.

        This also prevents the SDK's retry, which would wait for a second timeout.
        """
        service = client.meta.service_model.service_id.hyphenize()
        client.meta.events.register_first(f"before-call.{service}", self._refuse)
        client.meta.events.register_first(f"needs-retry.{service}", self._notice)

    def _refuse(self, model: Any, **_: Any) -> None:
        if self._since is not None and time.monotonic() - self._since < SILENT_SECONDS:
            raise SilentServiceError(service=model.service_model.service_id, pause=SILENT_SECONDS)

    def _notice(self, caught_exception: Exception | None, **_: Any) -> None:
        if isinstance(caught_exception, UNANSWERED):
            self._since = time.monotonic()
            raise caught_exception
