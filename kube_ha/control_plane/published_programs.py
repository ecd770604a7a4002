"""Decide which of kube-ha's own programs a stack publishes for its machines."""

import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.node import program
from kube_ha.node.base.files import write
from kube_ha.settings.state.records import Saved
from kube_ha.toolchain.machines.bundle import Bundle

SAVED: Final = "ownPrograms"
"""Key of the saved settings. It maps `agent` and `worker` to the current program and the program before it."""
ARCHIVE: Final = re.compile(program.key_of("([0-9a-f]{64})"))
INDEXES: Final = {"agent": program.AGENT_INDEX, "worker": program.WORKER_INDEX}


@dataclass(frozen=True)
class Programs:
    agent: Bundle
    worker: Bundle

    def to_save(self, saved: Saved) -> dict[str, list[str]]:
        """Return each program with its predecessor. The result stays the same until the programs change again."""
        result = {}
        for kind, name in (("agent", self.agent.sha256), ("worker", self.worker.sha256)):
            last, before = saved.get(SAVED, {}).get(kind, (name, name))
            result[kind] = [name, before if last == name else last]
        return result

    def has_first_worker(self, saved: Saved) -> bool:
        """Return whether the workers' program is still the first one that the stack published."""
        return set(self.to_save(saved)["worker"]) == {self.worker.sha256}

    def differ_from(self, saved: Saved, resource_names: Iterable[str] = ()) -> bool:
        """Return whether an earlier update published other programs. A failed update leaves only its archives.

        Releases up to 0.4.0 published none. Their machines get the programs by replacement.
        """
        archives = {found[1] for name in resource_names if (found := ARCHIVE.search(name))}
        has_others = bool(archives - {self.agent.sha256, self.worker.sha256})
        return has_others or (SAVED in saved and saved[SAVED] != self.to_save(saved))

    def uploads(self, saved: Saved) -> Mapping[str, tuple[Path, str]]:
        """Return the file and the SHA-256 of the archives and of their indexes, by key."""
        found = {built.key: (built.file, built.sha256) for built in (self.agent, self.worker)}
        for kind, names in self.to_save(saved).items():
            content = "".join(f"{name}\n" for name in names).encode()
            digest = hashlib.sha256(content).hexdigest()
            write(file := self.agent.file.with_name(f"index-{digest}"), content, mode=0o644)
            found[INDEXES[kind]] = (file, digest)
        return found
