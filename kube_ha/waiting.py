"""Polling helpers. Each function checks at least once, even if the timeout is zero."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")
E = TypeVar("E", bound=Exception)


def wait_until_empty(missing: Callable[[], T], seconds: float, pause: float) -> T:
    """Poll `missing` until it returns a false value or `seconds` have passed, and return its last result."""
    deadline = time.monotonic() + seconds
    while (result := missing()) and time.monotonic() < deadline:
        time.sleep(pause)
    return result


def wait_until(condition: Callable[[], object], seconds: float, pause: float) -> bool:
    """Poll `condition` and return whether it became true within `seconds`."""
    return not wait_until_empty(lambda: not condition(), seconds, pause)


def retry_call(
    attempt: Callable[[], T], error_type: type[E], is_transient: Callable[[E], bool], seconds: float, pause: float
) -> T:
    """Call `attempt` until it succeeds, and return its result.

    Only errors of `error_type` for which `is_transient` returns true are retried, for up to `seconds`.
    """
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except error_type as error:
            if not is_transient(error) or time.monotonic() > deadline:
                raise
        time.sleep(pause)
