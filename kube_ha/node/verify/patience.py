"""Decide how long a check waits before it fails."""

import re
import time
from typing import Final

POLL_SECONDS: Final = 0.5
MAX_EXTENSIONS: Final = 4
"""Longest wait for one stage, as a multiple of the patience."""
RECONNECTION_SECONDS: Final = 135.0
"""Time from an API server's start until every client sees new objects again.

client-go pauses for up to 60 s before it resumes a watch. The new server refuses the old resource version, and the
client pauses for up to 60 s more before it lists again. The rest is for the server's start.
"""


def reconnection_deadline(metrics: str) -> float:
    """Return the monotonic time until which clients may still be reconnecting, from an API server's metrics."""
    started = re.search(r"^process_start_time_seconds ([\d.e+]+)$", metrics, re.MULTILINE)
    if started is None:
        return 0.0
    return time.monotonic() + RECONNECTION_SECONDS - max(0.0, time.time() - float(started[1]))


class Patience:
    """A deadline that starts again whenever the observed state changes, so that a slow cluster is not a broken one."""

    def __init__(self, seconds: float) -> None:
        self._seconds, self._started = seconds, time.monotonic()
        self._changed = self._started
        self._seen: list[object] = []

    def wait(self, state: object = None, *, at_least_until: float = 0.0) -> bool:
        """Pause before the next attempt. Return False if the time is up."""
        now = time.monotonic()
        if state not in self._seen:
            self._seen.append(state)
            self._changed = now
        deadline = min(self._changed + self._seconds, self._started + MAX_EXTENSIONS * self._seconds)
        if now > max(deadline, at_least_until):
            return False
        time.sleep(POLL_SECONDS if now - self._changed < 10 else 4 * POLL_SECONDS)
        return True
