"""Waiting for what tells nobody when it comes. Each function looks at least once, however little time it is given."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")
E = TypeVar("E", bound=Exception)


def remaining(missing: Callable[[], T], seconds: float, pause: float) -> T:
    """The last answer of `missing` after `seconds`, or its first empty one."""
    deadline = time.monotonic() + seconds
    while (found := missing()) and time.monotonic() < deadline:
        time.sleep(pause)
    return found


def comes_true(holds: Callable[[], object], seconds: float, pause: float) -> bool:
    """Whether it does within `seconds`."""
    return not remaining(lambda: not holds(), seconds, pause)


def retried(attempt: Callable[[], T], kind: type[E], passing: Callable[[E], bool], seconds: float, pause: float) -> T:
    """The result of the first attempt that succeeds. Only errors of that kind which are `passing` are retried."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except kind as error:
            if not passing(error) or time.monotonic() > deadline:
                raise
        time.sleep(pause)
