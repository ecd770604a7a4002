"""Entries of a list in the settings, each of which is a resource.

Their resources are named by content. Pulumi deletes last: named by place, an entry that moves up would be made again
while it is still there, which AWS refuses.
"""

from collections.abc import Iterable, Iterator

import pulumi


def with_aliases(prefix: str, entries: Iterable[str]) -> Iterator[tuple[str, pulumi.Alias]]:
    """Each entry once, with the name by its place that a stack's state may have for it."""
    for number, entry in enumerate(dict.fromkeys(entries), 1):
        yield entry, pulumi.Alias(name=f"{prefix}-{number}")
