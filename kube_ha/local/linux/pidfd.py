"""The system calls for process file descriptors.

Python's wrappers are missing from builds that were compiled against old kernel headers, such as conda-forge's.
"""

import ctypes
import os
from functools import cache
from typing import Final

# These numbers are the same on x86_64 and aarch64.
PIDFD_SEND_SIGNAL: Final = 424
PIDFD_OPEN: Final = 434


def open_process(pid: int) -> int:
    """Return a descriptor that becomes readable when the process exits. Raise ProcessLookupError if it is gone."""
    return _call(PIDFD_OPEN, pid, 0)


def send_signal(descriptor: int, number: int) -> None:
    """Raise ProcessLookupError if the process is gone."""
    _call(PIDFD_SEND_SIGNAL, descriptor, number, 0, 0)


@cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def _call(*arguments: int) -> int:
    result = int(_libc().syscall(*map(ctypes.c_long, arguments)))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result
