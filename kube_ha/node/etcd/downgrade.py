"""The steps that etcd needs before a member may run an older minor version. Pure.

An older etcd refuses to start on what newer ones have written, until these were told to go back (`etcdctl downgrade
enable`) and have put their data into its format. While that is in force no member can join: it is called off as soon as
one member is older, from which on the others keep to its format.
"""

from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto

Version = tuple[int, ...]
"""(3, 7) of 3.7.3, and of 3.7."""


@dataclass(frozen=True)
class Member:
    """A member's status."""

    version: Version
    storage: Version
    """The oldest one that opens its data."""
    target: Version | None
    """The one to which all were told to go back, if they were."""


class Task(Enum):
    """The next step."""

    NOTHING = auto()
    """Any member may have the wanted version now."""
    ENABLE = auto()
    CANCEL = auto()
    WAIT = auto()
    """etcd's leader looks at its members' versions every few seconds."""


def task(wanted: Version, members: Collection[Member]) -> Task:
    """The step needed before one of the members has the `wanted` version; none of them is known to be away."""
    if not members:
        return Task.NOTHING
    oldest = min(member.version for member in members)
    target = next((member.target for member in members if member.target), None)
    if target is not None and (wanted > target or oldest == target):
        return Task.CANCEL
    if wanted >= max(member.version for member in members):
        return Task.NOTHING
    if target is None and all(member.storage > wanted for member in members):
        return Task.ENABLE
    # Right after an upgrade the data is still in the older format, and about to be put into the newer one.
    kept = target is not None or oldest <= wanted
    return Task.NOTHING if kept and all(member.storage <= wanted for member in members) else Task.WAIT


def minor(version: str) -> Version:
    """The minor version, which decides etcd's storage. Empty if a member or a snapshot does not say: older than 3.6."""
    return tuple(int(part) for part in version.split(".")[:2]) if version else ()
