"""Print one line instead of a traceback on Ctrl-C, even while Python is still importing modules."""

import sys
from types import TracebackType


def install_interrupt_hook() -> None:
    """Install an exception hook that prints `interrupted` for KeyboardInterrupt. Call this first in a program."""
    previous_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        if issubclass(kind, KeyboardInterrupt):
            print("\ninterrupted", file=sys.stderr)
        else:
            previous_hook(kind, error, trace)

    sys.excepthook = hook
