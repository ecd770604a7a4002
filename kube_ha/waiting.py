"""Polling helpers. Each function checks at least once, even if the timeout is zero."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")
E = TypeVar("E", bound=Exception)


def remaining(missing: Callable[[], T], seconds: float, pause: float) -> T:
    """Poll `missing` until it returns a false value or `seconds` have passed, and return its last result."""
    deadline = time.monotonic() + seconds
    while (result := missing()) and time.monotonic() < deadline:
        time.sleep(pause)
    return result


def comes_true(holds: Callable[[], object], seconds: float, pause: float) -> bool:
    """Poll `condition` and return whether it became true within `seconds`."""
    return not remaining(lambda: not holds(), seconds, pause)


def retried(attempt: Callable[[], T], kind: type[E], passing: Callable[[E], bool], seconds: float, pause: float) -> T:
    """Call `attempt` until it succeeds, and return its result.

    Only errors of `error_type` for which `is_transient` returns true are retried, for up to `seconds`.
    """
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except kind as error:
            if not passing(error) or time.monotonic() > deadline:
                raise
        time.sleep(pause)
