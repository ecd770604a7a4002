"""Runs the language host's child processes, and stops them with the same signals as the official host."""

import queue
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import IO, Literal

Stream = Literal["stdout", "stderr"]
OnClose = Callable[[Callable[[], None]], bool]
"""Function that registers a callback for the end of a gRPC call. It returns False if the call has already ended."""

GRACE_SECONDS = 5.0
"""Time between a program's SIGINT and its SIGKILL."""


class Child(subprocess.Popen[bytes]):
    """A plugin or an installer. It gets no chance to clean up."""

    def stop(self) -> None:
        self.kill()


class Program(Child):
    _is_interrupted = False

    def stop(self) -> None:
        if not self._is_interrupted:
            self._is_interrupted = True
            self.send_signal(signal.SIGINT)
            timer = threading.Timer(GRACE_SECONDS, self.kill)
            timer.daemon = True
            timer.start()


class Children:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[Child] = set()
        self._is_cancelled = False

    def run(self, command: Sequence[str], cwd: str, env: Mapping[str, str], on_close: OnClose | None = None) -> int:
        """Run a Pulumi program and return its exit status.

        The program writes to the language host's stdout and stderr, which the Pulumi engine displays.
        """
        with self._track(Program(command, cwd=cwd, env=env, stdin=subprocess.DEVNULL), on_close) as child:
            if self._is_cancelled:
                child.kill()
            return child.wait()

    def output(self, command: Sequence[str], cwd: str, env: Mapping[str, str]) -> str:
        """Run a command and return its standard output. The exit status is ignored."""
        result = subprocess.run(command, cwd=cwd or None, env=env, capture_output=True, text=True, check=False)
        return result.stdout

    def stream(
        self, command: Sequence[str], cwd: str, env: Mapping[str, str], on_close: OnClose | None = None
    ) -> Iterator[tuple[Stream, bytes] | int]:
        """Yield a command's output lines and then its exit status. Closing the iterator kills the command."""
        child = Child(
            command, cwd=cwd, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )
        with self._track(child, on_close):
            lines: queue.Queue[tuple[Stream, bytes]] = queue.Queue()
            for pipe in (("stdout", child.stdout), ("stderr", child.stderr)):
                threading.Thread(target=pump, args=(*pipe, lines), daemon=True).start()
            closed_pipes = 0
            while closed_pipes < 2:
                name, line = lines.get()
                if line:
                    yield name, line
                else:
                    closed_pipes += 1
            yield child.wait()

    def interrupt_programs(self) -> None:
        """Stop the programs. Plugins keep running, because the engine waits for their current operations."""
        with self._lock:
            self._is_cancelled = True
            for child in self._running:
                if isinstance(child, Program):
                    child.stop()

    def terminate_all(self) -> None:
        """Stop all children, and wait until they have exited."""
        with self._lock:
            children = list(self._running)
        for child in children:
            child.stop()
        for child in children:
            child.wait()

    @contextmanager
    def _track(self, child: Child, on_close: OnClose | None) -> Iterator[Child]:
        with self._lock:
            self._running.add(child)
        try:
            if on_close and not on_close(child.stop):
                child.stop()
            yield child
        finally:
            with self._lock:
                self._running.discard(child)
            child.kill()


def pump(name: Stream, source: IO[bytes], lines: queue.Queue[tuple[Stream, bytes]]) -> None:
    """Copy lines from a pipe to a queue. An empty line marks the end of the pipe."""
    for line in source:
        lines.put((name, line))
    lines.put((name, b""))
