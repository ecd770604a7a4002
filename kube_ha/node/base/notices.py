"""Wakes the agent's threads when a command has left a notice in the bucket. See `notice_watch.py`."""

import threading


class Notices:
    def __init__(self) -> None:
        self.count = 0
        self._changed = threading.Condition()

    def announce(self) -> None:
        with self._changed:
            self.count += 1
            self._changed.notify_all()

    def wait(self, seen: int, seconds: float) -> None:
        """Sleep for `seconds`, or until `count` differs from `seen`."""
        with self._changed:
            self._changed.wait_for(lambda: self.count != seen, seconds)
