"""Decide which action is needed before an etcd member can run an older minor version. This module does no I/O.

An older etcd cannot start on newer data until `etcdctl downgrade enable` has converted the data. No member can join
while a downgrade is enabled. The downgrade is therefore cancelled as soon as one member runs the older version. From
then on, that member keeps the other members on the older data format.
"""

from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto

Version = tuple[int, ...]
"""Major and minor number of an etcd version, such as (3, 7) for 3.7.3."""


@dataclass(frozen=True)
class Member:
    version: Version
    storage: Version
    """Oldest etcd version that can open the member's data."""
    target: Version | None
    """Target version of the downgrade in progress, if any."""


class Task(Enum):
    NOTHING = auto()
    """No action is needed: any etcd member can already run the desired version."""
    ENABLE = auto()
    CANCEL = auto()
    WAIT = auto()
    """Wait until etcd has converted its data to the format of the desired version. etcd's leader starts the conversion,
    and checks every few seconds whether one is needed.
    """


def task(desired: Version, members: Collection[Member]) -> Task:
    """Return the downgrade action that is needed before an etcd member can run the `desired` version.

    Do not call this function while a member is known to be down.
    """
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
    """Parse an etcd version such as "3.7.3" into (3, 7), the part that determines the storage format.

    Return () for an empty string, which etcd before 3.6 reports as its storage version.
    """
    return tuple(int(part) for part in version.split(".")[:2]) if version else ()
