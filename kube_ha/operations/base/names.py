"""Shorten a list of names for a message."""

from typing import Final

MAX_NAMES: Final = 8


def format_names(names: list[str]) -> str:
    rest = len(names) - MAX_NAMES
    return ", ".join(names[:MAX_NAMES]) + (f" and {rest} more" if rest > 0 else "")
