"""Gives the instances of an Auto Scaling group stable, numbered names.

Each instance claims a slot with a conditional write to the bucket. A slot is free when its holder is no longer an
active instance of the group.
"""

import json
from collections.abc import Collection

from kube_ha.node.agent.cloud import CloudError, ConflictError, NotFoundError
from kube_ha.node.agent.clouds.aws_objects import Objects


class NoSlotError(CloudError):
    """Every slot is currently held by an active instance."""


def claim(objects: Objects, folder: str, instance: str, living: Collection[str], *, role: str, count: int) -> str:
    """Claim a slot for this instance, or find its existing slot, and return a name such as `master-1`.

    Args:
        folder: Key prefix of the slots.
        living: The group's instances, excluding those that are terminating.
        role: Prefix of the slot names.
        count: Size of the group.

    Raises:
        NoSlotError: No slot is free until the group terminates the instance that this instance replaces.
    """
    names = [f"{role}-{number}" for number in range(1, count + 1)]
    holders = {name: holder(objects, f"{folder}{name}") for name in names}
    for name, (holder_id, _) in holders.items():
        if holder_id == instance:
            return name
    for name, (holder_id, etag) in holders.items():
        if holder_id in living:
            continue
        content = json.dumps({"instance": instance}).encode()
        try:
            objects.put(f"{folder}{name}", content, if_absent=etag is None, if_match=etag, retain_until=None)
        except ConflictError:
            continue
        return name
    raise NoSlotError(f"all {count} slots in {folder} are held by active instances")


def holder(objects: Objects, key: str) -> tuple[str | None, str | None]:
    """Return the instance that holds a slot and the slot's ETag, or (None, None) if it was never claimed."""
    try:
        content, etag = objects.get(key)
    except NotFoundError:
        return None, None
    return str(json.loads(content)["instance"]), etag
