"""Desired cluster size and etcd version, as last written by the Pulumi program.

A machine's own document dates from its creation. Without this object, running machines would wait forever for removed
machines before accepting a change. Control plane nodes without an etcd member are only counted, because their instance
group chooses their names.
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
"""Key in the stack's bucket."""


class Size(Stored):
    masters: int
    members: dict[str, str] | None = None
    """Address of each etcd member. None if an older kube-ha version wrote the object, and then no member is removed."""
    etcd: str | None = None
    """Desired etcd minor version. None if an older kube-ha version wrote the object."""

    def write(self, folder: Path) -> Path:
        content = self.encode()
        file = folder / f"size-{hashlib.sha256(content).hexdigest()[:16]}.json"
        folder.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return file

    def is_removed(self, member: str) -> bool:
        return bool(self.members) and member not in (self.members or {})


def read(store: Store) -> Size | None:
    """Return the stored size, or None if it is missing or invalid. Raises `CloudError`."""
    try:
        return Size.model_validate_json(store.get(KEY)[0])
    except (NotFoundError, ValidationError):
        return None


def members(store: Store) -> Mapping[str, str] | None:
    """Return the address of each desired etcd member, or None if unknown. Raises `CloudError`."""
    size = read(store)
    return None if size is None else size.members or None
