"""Print one line instead of a traceback on Ctrl-C, even while Python is still importing modules.

Print nothing if the reader of standard output has ended, as in `kube-ha logs master-1 | head`.
"""

import atexit
import os
import select
import signal
import sys
from types import TracebackType


def install_interrupt_hook() -> None:
    """Install an exception hook that prints `interrupted` for KeyboardInterrupt. Call this first in a program."""
    previous_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        if issubclass(kind, KeyboardInterrupt):
            print("\ninterrupted", file=sys.stderr)
        elif issubclass(kind, BrokenPipeError) and has_lost_its_reader(sys.stdout.fileno()):
            # Python flushes standard output once more when it exits.
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        else:
            previous_hook(kind, error, trace)

    sys.excepthook = hook


def silence_interrupts() -> None:
    """Exit at once and without a traceback after KeyboardInterrupt. Call this in a Pulumi program.

    Pulumi stops a running program with SIGINT, after Ctrl-C and also after a resource has failed. A traceback would
    bury Pulumi's own error.
    """
    previous_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        if not issubclass(kind, KeyboardInterrupt):
            previous_hook(kind, error, trace)
            return
        # Python would first wait for threads whose calls the engine never answers. After 5 s, Pulumi would kill the
        # program before it has deleted its temporary files.
        try:
            signal.signal(signal.SIGINT, signal.SIG_IGN)  # Pulumi sends a second SIGINT.
            atexit._run_exitfuncs()
            sys.stdout.flush()
        finally:
            os._exit(128 + signal.SIGINT)

    sys.excepthook = hook


def has_lost_its_reader(descriptor: int) -> bool:
    poll = select.poll()
    poll.register(descriptor, select.POLLOUT)
    return any(events & (select.POLLERR | select.POLLHUP) for _, events in poll.poll(0))
