"""Which masters and etcd members a stack has, and which etcd, by the last word of its program: a machine's own document
is as old as the machine.

Of masters without a member only the number is known, since a group of many names them itself. Those that run would wait
for the others for ever before they take a change.
"""

import hashlib
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from pydantic import ValidationError

from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.etcd.lock import Store
from kube_ha.node.etcd.record import Stored

KEY: Final = "agent/size.json"
"""In the stack's bucket, beside the agent."""


class Size(Stored):
    """The object."""

    masters: int
    members: dict[str, str] | None = None
    """Member → its address. None where a program of an earlier version wrote it: nobody is given up then."""
    etcd: str | None = None
    """Minor version that all members are to have. None where a program of an earlier version wrote it."""

    def write(self, folder: Path) -> Path:
        """It as a file in `folder`, named by its content."""
        content = self.encode()
        file = folder / f"size-{hashlib.sha256(content).hexdigest()[:16]}.json"
        folder.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return file

    def gives_up(self, member: str) -> bool:
        """Whether the stack has the etcd member of this name no more."""
        return bool(self.members) and member not in (self.members or {})


def read(store: Store) -> Size | None:
    """The size that the program last wrote; None if there is none, or it is invalid. Raises `CloudError`."""
    try:
        return Size.model_validate_json(store.get(KEY)[0])
    except (NotFoundError, ValidationError):
        return None


def members(store: Store) -> Mapping[str, str] | None:
    """Member → its address, of all that the stack has; None where nobody knows. Raises `CloudError`."""
    size = read(store)
    return None if size is None else size.members or None
