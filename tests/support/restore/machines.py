"""Simulated machines for restore tests, which run both the CLI and the agents."""

import json
import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Self

import pytest

from kube_ha.cli.backup import restore as command
from kube_ha.cli.backup import restore_plan as plan
from kube_ha.cli.backup.restore import RestoreOptions
from kube_ha.local.cloud.objects import Bucket
from kube_ha.node.backup.restore import Progress
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import Snapshot, SnapshotKeys
from kube_ha.node.base.cloud import Instance
from kube_ha.node.etcd.record import Keys, RestoreOrder
from kube_ha.operations.backup.restore_orders import read_progress
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.agent.memory_cloud import SOMEWHERE
from tests.support.agent.processes import eventually
from tests.support.healing.machines import Machines
from tests.support.snapshots.bucket_cloud import BucketCloud

UID = "u1"
ENGINE: Any = SimpleNamespace(stack="test", cluster="test", resources=list)


class Restorable(Machines):
    """Machines with a bucket that the CLI can also access."""

    def __init__(self, folder: Path, count: int = 3) -> None:
        super().__init__(folder, count)
        self.bucket = Bucket(folder / "bucket")
        self.store = self.cloud(SOMEWHERE)

    def cloud(self, instance: Instance) -> BucketCloud:
        return BucketCloud(instance, self.bucket, self.secrets)

    @property
    def memory(self) -> ClusterStorage:
        return ClusterStorage(UID, self.store)  # type: ignore[arg-type]

    def present(self) -> None:
        """Write each machine's presence record, as the agent's `rolling` step does."""
        for member in self.members:
            presence = {"machine": member.name, "role": "member", "address": member.address}
            self.store.put(Keys(UID).presence(member.name), json.dumps(presence).encode())

    @contextmanager
    def owned(self, monkeypatch: pytest.MonkeyPatch) -> Iterator[Self]:
        """Run the machines and connect the CLI to their object store."""
        monkeypatch.setattr(command, "open_storage", lambda engine: self.memory)
        # These machines run no API server.
        monkeypatch.setattr(command, "await_ready", lambda engine, begun, revision: 0)
        with self.running():
            self.present()
            yield self

    def content(self, snapshot: Snapshot) -> bytes:
        return self.store.get(SnapshotKeys(UID).database(snapshot.name))[0]

    def values(self, key: str) -> set[str]:
        """Return the distinct values of the key across all members."""
        return {self.value(key, by=name) for name in self.names}

    def damage(self, snapshot: Snapshot, content: bytes | None) -> None:
        """Replace the snapshot's content, or delete it if `content` is None."""
        key = SnapshotKeys(UID).database(snapshot.name)
        self.store.delete(key)
        if content is not None:
            self.store.put(key, content)

    def order(self, snapshot: Snapshot) -> RestoreOrder:
        """Write a restore order without waiting for the agents to carry it out."""
        previous, _ = command.read_last_order(self.memory)
        generation = plan.next_generation(self.record(), previous, time.time())
        metadata = SnapshotStore(self.store, UID).metadata(snapshot.name)
        bump = plan.revision_bump(metadata.revision, previous)
        order = RestoreOrder(
            generation=generation, token=secrets.token_hex(8), members=self.record().members,
            snapshot=SnapshotKeys(UID).database(snapshot.name), sha256=metadata.sha256,
            begins_at=metadata.revision + bump, bump=bump,
        )  # fmt: skip
        self.store.put(Keys(UID).restore, order.encode())
        return order

    def progress(self, order: RestoreOrder) -> Progress:
        return read_progress(self.memory, order)

    def await_finished(self, order: RestoreOrder) -> None:
        eventually(lambda: self.progress(order).finished, f"generation {order.generation} serves")

    def restore(self, **wanted: Any) -> int:
        """Run `kube-ha restore` and return its exit status."""
        return command.restore(ENGINE, RestoreOptions(**wanted))
