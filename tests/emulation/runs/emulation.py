"""Run the AWS emulator as a child process for the duration of an emulated run."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def emulator(log: Path) -> Iterator[str]:
    """Start the emulator and yield its URL. The emulator's standard error goes to `log`."""
    with (
        log.open("w") as errors,
        subprocess.Popen(
            [sys.executable, "-m", "tests.emulation.providers.aws.emulator"],
            stdout=subprocess.PIPE,
            stderr=errors,
            text=True,
        ) as process,
    ):
        try:
            url = process.stdout.readline().strip() if process.stdout else ""
            if not url:
                raise RuntimeError(f"the AWS emulator exited during startup: {log.read_text()}")
            yield url
        finally:
            process.kill()
