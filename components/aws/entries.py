"""Name the resources that are created for the entries of a list setting.

Resources are named by content, not by position. Pulumi deletes resources last, so with positional names an entry that
moves up would be created while it still exists, which AWS rejects.
"""

from collections.abc import Iterable, Iterator

import pulumi


def with_aliases(prefix: str, entries: Iterable[str]) -> Iterator[tuple[str, pulumi.Alias]]:
    """Yield each distinct entry, with an alias for the positional name that an older state may have."""
    for number, entry in enumerate(dict.fromkeys(entries), 1):
        yield entry, pulumi.Alias(name=f"{prefix}-{number}")
