"""SIGINT and SIGTERM: a plugin that is told to end ends, and says nothing, since the engine prints what it says."""

import os
import signal
from queue import Empty, SimpleQueue
from typing import Final

ENDING: Final = (signal.SIGINT, signal.SIGTERM)


def end_at_once() -> None:
    """Call it before anything slow is imported: an interrupt may come at once."""
    for number in ENDING:
        signal.signal(number, lambda *_: os._exit(0))


class Interrupts:
    """For a process that ends gracefully.

    A threading.Event does not do: its lock is held while it is set and while its wait begins, and a signal that comes
    in that moment waits for the lock in the thread that has it, for ever. Ctrl-C and an engine that ends its plugins
    come together.
    """

    def __init__(self) -> None:
        self._told: SimpleQueue[int] = SimpleQueue()
        for number in ENDING:
            signal.signal(number, lambda which, _: self._told.put(which))

    def wait(self, seconds: float) -> bool:
        """Whether a signal came, within these seconds at most."""
        try:
            self._told.get(timeout=seconds)
        except Empty:
            return False
        return True
