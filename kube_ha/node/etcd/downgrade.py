"""Decide which step etcd needs before a member can run an older minor version. This module does no I/O.

An older etcd cannot start on newer data until `etcdctl downgrade enable` has converted the data. No member can join
while a downgrade is enabled. The downgrade is therefore cancelled as soon as one member runs the older version, which
from then on keeps the other members on the older format.
"""

from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto

Version = tuple[int, ...]
"""Minor version, such as (3, 7) for 3.7.3 or 3.7."""


@dataclass(frozen=True)
class Member:
    version: Version
    storage: Version
    """Oldest etcd version that can open the member's data."""
    target: Version | None
    """Target version of the downgrade in progress, if any."""


class Task(Enum):
    NOTHING = auto()
    """Any member can run the desired version now."""
    ENABLE = auto()
    CANCEL = auto()
    WAIT = auto()
    """Wait for etcd's leader, which checks the members' versions every few seconds."""


def task(desired: Version, members: Collection[Member]) -> Task:
    """Return the step needed before a member can run the `desired` version. No member may be known to be down."""
    if not members:
        return Task.NOTHING
    oldest = min(member.version for member in members)
    target = next((member.target for member in members if member.target), None)
    if target is not None and (desired > target or oldest == target):
        return Task.CANCEL
    if desired >= max(member.version for member in members):
        return Task.NOTHING
    if target is None and all(member.storage > desired for member in members):
        return Task.ENABLE
    # Right after an upgrade, the data still has the older format but is about to be converted.
    format_is_stable = target is not None or oldest <= desired
    return Task.NOTHING if format_is_stable and all(member.storage <= desired for member in members) else Task.WAIT


def minor(version: str) -> Version:
    """Parse the minor version, which determines the storage format. An empty string (before etcd 3.6) gives ()."""
    return tuple(int(part) for part in version.split(".")[:2]) if version else ()
