"""Print one line instead of a traceback on Ctrl-C, even while Python is still importing modules.

Print nothing if the reader of standard output has ended, as in `kube-ha logs master-1 | head`.
"""

import atexit
import os
import select
import signal
import sys
import threading
from types import TracebackType

UNWIND_SECONDS = 1.0


def install_interrupt_hook() -> None:
    """Install an exception hook that prints `interrupted` for KeyboardInterrupt. Call this first in a program."""
    previous_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
        if issubclass(kind, KeyboardInterrupt):
            # Pulumi also interrupts a program after a resource has failed, and prints the reason itself.
            if not is_pulumi_program():
                print("\ninterrupted", file=sys.stderr)
        elif issubclass(kind, BrokenPipeError) and has_lost_its_reader(sys.stdout.fileno()):
            # Python flushes standard output once more when it exits.
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        else:
            previous_hook(kind, error, trace)

    sys.excepthook = hook


def is_pulumi_program() -> bool:
    """Return whether Pulumi's language host started this process as a program."""
    return any(argument.endswith("pulumi-language-python-exec") for argument in sys.orig_argv)


def exit_promptly_on_interrupt() -> None:
    """Give kube-ha's own Pulumi program `UNWIND_SECONDS` after SIGINT, then run its exit handlers and exit.

    Python would wait for threads whose calls the engine never answers. After 5 s, Pulumi would kill the program before
    it has deleted its temporary files.
    """

    def exit_now() -> None:
        atexit._run_exitfuncs()
        os._exit(128 + signal.SIGINT)

    def interrupt(*_: object) -> None:
        signal.signal(signal.SIGINT, lambda *_: None)  # Pulumi's second SIGINT would break off the cleanup.
        timer = threading.Timer(UNWIND_SECONDS, exit_now)
        timer.daemon = True
        timer.start()
        raise KeyboardInterrupt

    if is_pulumi_program():
        signal.signal(signal.SIGINT, interrupt)


def has_lost_its_reader(descriptor: int) -> bool:
    poll = select.poll()
    poll.register(descriptor, select.POLLOUT)
    return any(events & (select.POLLERR | select.POLLHUP) for _, events in poll.poll(0))
