"""The error of every Kubernetes client, whichever transport it uses."""

import re
from http import HTTPStatus
from typing import Final

REASONS: Final = {
    "BadRequest": 400, "Unauthorized": 401, "Forbidden": 403, "NotFound": 404, "AlreadyExists": 409, "Conflict": 409,
    "Gone": 410, "Expired": 410, "Invalid": 422, "TooManyRequests": 429, "InternalError": 500,
    "ServiceUnavailable": 503, "Timeout": 504,
}  # fmt: skip
"""Maps the reasons that kubectl prints to their HTTP status (`StatusReason` in k8s.io/apimachinery)."""


class ApiError(Exception):
    """A request to the Kubernetes API failed. The message names the request, or is kubectl's error output."""

    def __init__(self, message: str = "", status: int | None = None) -> None:
        super().__init__(message)
        self.status = status or status_in(message)
        """HTTP status, or None if there was no response."""

    @property
    def retriable(self) -> bool:
        """Whether a retry may succeed: there was no response, or the status was 429 or 5xx."""
        status = self.status or HTTPStatus.SERVICE_UNAVAILABLE
        return status >= HTTPStatus.INTERNAL_SERVER_ERROR or status == HTTPStatus.TOO_MANY_REQUESTS


def status_in(output: str) -> int | None:
    """Return the HTTP status of the first refusal in kubectl's error output, or None."""
    found = re.search(r"Error from server \((\w+)\)", output)
    return REASONS.get(found[1]) if found else None
