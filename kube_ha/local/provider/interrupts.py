"""Handle SIGINT and SIGTERM. A Pulumi plugin must exit silently, because Pulumi shows all plugin output to the user."""

import os
import signal
from queue import Empty, SimpleQueue
from typing import Final

STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)


def exit_on_signal() -> None:
    """Exit immediately on SIGINT or SIGTERM. Call this before slow imports, because a signal can arrive at any time."""
    for number in STOP_SIGNALS:
        signal.signal(number, lambda *_: os._exit(0))


class Interrupts:
    """A queue of received SIGINT and SIGTERM signals, which a process can wait on in order to shut down gracefully.

    This class uses a queue because a threading.Event could deadlock. If a signal arrives while the main thread holds
    the Event's internal lock, the signal handler waits forever for that lock. This can happen when Ctrl-C and a signal
    from the Pulumi engine arrive together.
    """

    def __init__(self) -> None:
        self._signals: SimpleQueue[int] = SimpleQueue()
        for number in STOP_SIGNALS:
            signal.signal(number, lambda signal_number, _: self._signals.put(signal_number))

    def wait(self, seconds: float) -> bool:
        try:
            self._signals.get(timeout=seconds)
        except Empty:
            return False
        return True
