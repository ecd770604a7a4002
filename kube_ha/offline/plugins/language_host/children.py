"""Runs the language host's child processes, streams their output and terminates them when the host exits."""

import queue
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import IO, Literal

Stream = Literal["stdout", "stderr"]


class Children:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[bytes]] = set()

    def run(self, command: Sequence[str], cwd: str, env: Mapping[str, str]) -> int:
        """Run a command and return its exit status.

        The command writes to the language host's stdout and stderr, which the Pulumi engine displays.
        """
        with self._child(command, cwd, env, None) as child:
            return child.wait()

    def output(self, command: Sequence[str], cwd: str, env: Mapping[str, str]) -> str:
        """Run a command and return its standard output. The exit status is ignored."""
        result = subprocess.run(command, cwd=cwd or None, env=env, capture_output=True, text=True, check=False)
        return result.stdout

    def stream(self, command: Sequence[str], cwd: str, env: Mapping[str, str]) -> Iterator[tuple[Stream, bytes] | int]:
        """Yield a command's output lines and then its exit status. Closing the iterator terminates the command."""
        with self._child(command, cwd, env, subprocess.PIPE) as child:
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

    def terminate_all(self) -> None:
        with self._lock:
            for child in self._running:
                child.terminate()

    @contextmanager
    def _child(
        self, command: Sequence[str], cwd: str, env: Mapping[str, str], output: int | None
    ) -> Iterator[subprocess.Popen[bytes]]:
        child = subprocess.Popen(command, cwd=cwd, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        with self._lock:
            self._running.add(child)
        try:
            yield child
        finally:
            with self._lock:
                self._running.discard(child)
            if child.poll() is None:
                child.terminate()


def pump(name: Stream, source: IO[bytes], lines: "queue.Queue[tuple[Stream, bytes]]") -> None:
    """Copy lines from a pipe to a queue. An empty line marks the end of the pipe."""
    for line in source:
        lines.put((name, line))
    lines.put((name, b""))
