"""Pulumi names for resources that come from a list setting, such as one firewall rule for each CIDR range.

Each resource is named after its list entry, not after the entry's position. If names used positions, removing one entry
would rename the resources of all later entries. Pulumi creates a renamed resource before it deletes the old resource,
and AWS would reject the new resource as a duplicate.
"""

from collections.abc import Iterable, Iterator

import pulumi


def with_aliases(prefix: str, entries: Iterable[str]) -> Iterator[tuple[str, pulumi.Alias]]:
    """Yield (entry, Pulumi alias) for each distinct entry of a list setting.

    Older stacks named each entry's resource `<prefix>-<position>`. The alias lets Pulumi find the resource under that
    name.
    """
    for number, entry in enumerate(dict.fromkeys(entries), 1):
        yield entry, pulumi.Alias(name=f"{prefix}-{number}")
