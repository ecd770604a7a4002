"""Tells the user what takes long: a spinner on a terminal, plain lines elsewhere (a CI log, a pipe), or what display a
program has."""

import contextvars
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from rich.console import Console
from rich.table import Column, Table
from rich.text import Text

from kube_ha.places import typed

HEARTBEAT_SECONDS = 30.0
"""How often a log without a terminal is told that something still runs: CI ends what is silent for long."""

DISPLAY_SECONDS = 3.0
"""How often a program's display is told, which shows the last that it was told."""

NAMED_STEPS = 3
"""How many of the remaining steps a progress line names."""


class Messages(Console):
    """The console for messages. They name commands as the reader types them."""

    def print(self, *objects: Any, **options: Any) -> None:
        """Print them."""
        super().print(*(typed(one) if isinstance(one, str) else one for one in objects), **options)


# Messages hold what others wrote: lists, URNs and paths in brackets are no markup.
console = Messages(stderr=True, highlight=False, markup=False)

Tell = Callable[[str], None]


class Running:
    """This process's current step; one thing at a time."""

    def __init__(self) -> None:
        self.display: Tell | None = None
        self.warn: Tell | None = None
        self.far = ""
        self.show: Tell = lambda _: None


running = Running()


def complain(message: object, head: str = "error:") -> None:
    """Say what went wrong."""
    console.print(Text(head, "red"), str(message), soft_wrap=True)


def say(message: str) -> None:
    """Tell the user something."""
    if running.display:
        running.display(message)
    else:
        console.print(message, soft_wrap=True)


def warn(message: str) -> None:
    """Print a line that stays visible, also in a program's display."""
    if running.warn:
        running.warn(message)
    else:
        complain(message, "warning:")


def print_table(columns: Sequence[str | Column], rows: Iterable[Sequence[str]], log_width: int | None = 240) -> None:
    """Print a table to standard output. A log has no width to keep to, and gets `log_width`."""
    table = Table(*columns, box=None, pad_edge=False, show_header=bool(columns))
    for row in rows:
        table.add_row(*row)
    Console(width=None if sys.stdout.isatty() else log_width, highlight=False, markup=False).print(table)


def far(how: str) -> None:
    """Say how far the step is that runs."""
    running.far = f" {how}"
    running.show(running.far)


@contextmanager
def shown_by(display: Tell, warnings: Tell | None = None) -> Iterator[None]:
    """Send progress and warnings to a program's own display instead of the console."""
    running.display, running.warn = display, warnings
    try:
        yield
    finally:
        running.display = running.warn = None


def position(names: Sequence[str], index: int) -> str:
    """Describe a step's place in a list of steps, with the next ones that remain."""
    remaining = names[index + 1 :]
    more = f" and {len(remaining) - NAMED_STEPS} more" if len(remaining) > NAMED_STEPS else ""
    then = f"; then {', '.join(remaining[:NAMED_STEPS])}{more}" if remaining else ""
    return f"step {index + 1} of {len(names)}{then}"


@contextmanager
def step(what: str, position: str = "") -> Iterator[None]:
    """Show `what` and its position among other steps while the block runs, and its duration when it succeeds."""
    started = time.monotonic()
    running.far = ""
    shown = f"{what} ({position})" if position else what
    if running.display:
        display = running.display
        display(f"{shown} …")
        with heartbeat(DISPLAY_SECONDS, lambda: display(f"{shown} …{running.far}")):
            yield
        return
    if console.is_terminal:
        with console.status(f"{shown} …") as status:
            running.show = lambda far: status.update(f"{shown} …{far}")
            try:
                yield
            finally:
                running.show = lambda _: None
    else:
        console.print(f"{shown} …", soft_wrap=True)
        with heartbeat(HEARTBEAT_SECONDS, lambda: console.print(still(what, started), soft_wrap=True)):
            yield
    console.print(f"{what}: {time.monotonic() - started:.0f} s", soft_wrap=True)


def still(what: str, started: float) -> str:
    """A line for a log."""
    return f"{what} …{running.far} {time.monotonic() - started:.0f} s so far"


@contextmanager
def heartbeat(seconds: float, beat: Callable[[], None]) -> Iterator[None]:
    """Call `beat` every now and then while the block runs."""
    over = threading.Event()

    def beats() -> None:
        while not over.wait(seconds):
            beat()

    # A program's display may belong to the context that it runs in.
    thread = threading.Thread(target=contextvars.copy_context().run, args=(beats,), daemon=True)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()
