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
def shown_by(display: Tell) -> Iterator[None]:
    """Within this, a program's own display is told what the console would be."""
    running.display = display
    try:
        yield
    finally:
        running.display = None


@contextmanager
def step(what: str) -> Iterator[None]:
    """Shows `what` while the block runs, and how long it took when it ends well."""
    started = time.monotonic()
    running.far = ""
    if running.display:
        display = running.display
        display(f"{what} …")
        with heartbeat(DISPLAY_SECONDS, lambda: display(f"{what} …{running.far}")):
            yield
        return
    if console.is_terminal:
        with console.status(f"{what} …") as status:
            running.show = lambda far: status.update(f"{what} …{far}")
            try:
                yield
            finally:
                running.show = lambda _: None
    else:
        console.print(f"{what} …", soft_wrap=True)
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
