"""The program of the pod in `greedy_pod.py`, which receives it as text."""

import os
import sys
import time
from pathlib import Path


def main(how: str, seconds: str, memory_kib: str) -> None:
    """Use up the node's `memory`, `processors` or `disk`."""
    end = time.monotonic() + float(seconds)
    for _ in range(4 * (os.cpu_count() or 1) if how == "processors" else 0):
        if os.fork() == 0:
            break
    kept: list[bytearray] = []
    block = os.urandom(16 << 20) if how != "processors" else b""
    with Path("/scratch/file").open("wb", buffering=0) as file:
        while time.monotonic() < end:
            if how == "memory":
                if len(kept) * len(block) < int(memory_kib) << 10:
                    kept.append(bytearray(block))
                time.sleep(0.05)
            elif how == "disk":
                file.seek(file.tell() % (256 << 20))
                file.write(block)
                os.fsync(file.fileno())


if __name__ == "__main__":
    main(*sys.argv[1:])
