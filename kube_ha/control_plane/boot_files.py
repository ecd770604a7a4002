"""The files in a bucket that machines download at boot."""

import re
from typing import Final

BOOT_FILE: Final = re.compile(r"agent/[0-9a-f]{64}\.tar|artifacts/[0-9a-f]{64}/[^/]+")
BOOT_FILE_DAYS: Final = 30
"""Days for which a file that machines download is kept after the stack has stopped using it."""


def is_boot_file(key: str) -> bool:
    """Return whether an object is a file that machines download at boot, named by its checksum."""
    return BOOT_FILE.fullmatch(key) is not None
