"""State of the mock providers that have no emulator: a directory with one file per resource.

The state outlives the plugin processes, so an emulated run can inspect and delete resources.
"""

import json
import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any, Final, Self

from kube_ha.offline.plugins.random.kinds import LEDGER_VARIABLE

FOLDER_VARIABLE: Final = LEDGER_VARIABLE


class LedgerError(Exception):
    """The real cloud would reject the request, for example because a resource already exists or is not found."""


@dataclass(frozen=True)
class Entry:
    """A resource that a mock provider created."""

    identity: str
    type: str
    """Type token, such as `gcp:container/cluster:Cluster`."""
    state: dict[str, Any]
    """Inputs and outputs."""


@dataclass(frozen=True)
class Ledger:
    folder: Path

    @classmethod
    def from_environment(cls) -> Self:
        """Return the ledger named by the environment.

        Raises:
            LedgerError: The variable is not set. This prevents a mock provider from being mistaken for the real cloud.
        """
        folder = os.environ.get(FOLDER_VARIABLE)
        if not folder:
            raise LedgerError(
                f"{FOLDER_VARIABLE} is not set. This plugin is a mock provider for `kube-ha emulate`. Delete"
                " it from the Pulumi plugin directory to use the official provider."
            )
        return cls(Path(folder))

    def add(self, identity: str, kind: str, state: dict[str, Any]) -> None:
        if self.file(identity, kind).exists():
            raise LedgerError(f"{identity} exists already")
        self.write(identity, kind, state)

    def change(self, identity: str, kind: str, state: dict[str, Any]) -> None:
        if not self.file(identity, kind).exists():
            raise LedgerError(f"{identity} does not exist")
        self.write(identity, kind, state)

    def remove(self, identity: str, kind: str) -> None:
        """Delete a resource and its child resources. As in real providers, a missing resource is not an error."""
        self.file(identity, kind).unlink(missing_ok=True)
        for child in self.entries():
            if child.identity.lower().startswith(f"{identity.lower()}/"):
                self.file(child.identity, child.type).unlink(missing_ok=True)

    def find(self, identity: str, kind: str) -> Entry | None:
        file = self.file(identity, kind)
        return read_entry(file) if file.exists() else None

    def entries(self, kind: str = "") -> Iterator[Entry]:
        for file in sorted(self.folder.glob("*.json")):
            try:
                resource = read_entry(file)
            except FileNotFoundError:
                continue  # The engine deletes resources in parallel.
            if kind in ("", resource.type):
                yield resource

    def require_existing(self, identities: Iterable[str]) -> None:
        known = {resource.identity.lower() for resource in self.entries()}
        missing = sorted({identity for identity in identities if identity.lower() not in known})
        if missing:
            raise LedgerError(f"refers to {', '.join(missing)}, which does not exist")

    def write(self, identity: str, kind: str, state: dict[str, Any]) -> None:
        file = self.file(identity, kind)
        file.parent.mkdir(parents=True, exist_ok=True)
        temporary = file.with_suffix(".draft")
        temporary.write_text(json.dumps({"identity": identity, "type": kind, "state": state}))
        temporary.replace(file)  # The rename is atomic, so readers never see a partial file.

    def file(self, identity: str, kind: str) -> Path:
        return self.folder / f"{sha256(f'{kind} {identity.lower()}'.encode()).hexdigest()[:32]}.json"


def read_entry(file: Path) -> Entry:
    return Entry(**json.loads(file.read_text()))
