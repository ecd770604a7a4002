"""`kube-ha undelete`: recreates deleted objects from an earlier state and leaves all other objects unchanged."""

import time
from dataclasses import dataclass, replace

from kube_ha.cli import restore_plan
from kube_ha.cli.changes import clock
from kube_ha.cli.confirmation import confirm
from kube_ha.cli.engine import Engine
from kube_ha.cli.history import History, deletion
from kube_ha.cli.object_store import Memory, memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.snapshots import asked, span
from kube_ha.node.agent.backup.snapshot_store import SnapshotStore
from kube_ha.node.etcd.changes import LAG_SECONDS
from kube_ha.node.etcd.snapshots import RequestKind, Response, Snapshot
from kube_ha.node.kubernetes import revival
from kube_ha.node.kubernetes.stored import is_kind
from kube_ha.toolchain.progress import console, say, step


@dataclass(frozen=True)
class Deleted:
    namespace: str = ""
    object: str = ""
    """The object to recreate, as kind/name."""
    snapshot: str | None = None
    at: str | None = None
    yes: bool = False
    overwrite: bool = False

    def plain(self) -> "Deleted":
        """Split `kind/namespace/name`, as `kube-ha changes` prints it, or `namespace/NAME` into separate fields."""
        match self.object.split("/"):
            case [kind, namespace, name] if self.namespace in ("", namespace):
                return replace(self, namespace=namespace, object=f"{kind}/{name}")
            case [kind, name] if is_kind("namespaces", kind):
                return replace(self, namespace=name, object="")
        return self


def undelete(engine: Engine, deleted: Deleted) -> int:
    """List the objects, ask for confirmation and recreate them. Return 1 if an object could not be created.

    Raises:
        RefusedError: No object was selected, no snapshot contains it, or the user did not confirm.
    """
    deleted, started = deleted.plain(), time.monotonic()
    if reason := revival.refused(deleted.namespace, deleted.object):
        raise RefusedError(reason)
    storage = memory(engine)
    with step("waiting for the latest changes to be recorded"):
        time.sleep(max(0, started + LAG_SECONDS - time.monotonic()))
    state = meant(storage, deleted)
    preview = ask(storage, deleted, state, "loading the earlier state into a temporary API server")
    age = span(time.time() - taken.time) if (taken := Snapshot.parse(str(preview.snapshot))) else "?"
    # Older agents can only use a snapshot, and return no revision.
    description = state.words if preview.revision else f"snapshot {preview.snapshot}, {age} old,"
    say(f"{description} {preview.report[0]}")
    for line in preview.report[1:]:
        say(f"  {line}")
    if preview.report[0].endswith("nothing"):
        console.print(
            "To use another point in time, add --at TIME (see `kube-ha changes`). To also revert changed"
            " objects, add --overwrite"
        )
        return 0
    if not deleted.yes:
        confirm(engine.cluster, "restore these objects")
    state = State(preview.snapshot, preview.revision)
    result = ask(storage, deleted, state, "restoring the objects", carry_out=True)
    for line in result.report:
        say(line)
    return int(any(line.startswith("not created") for line in result.report))


@dataclass(frozen=True)
class State:
    snapshot: str | None = None
    """Base snapshot. With None, the machines use the newest snapshot that contains the requested objects."""
    revision: int = 0
    """Revision up to which recorded changes are replayed onto the snapshot, or 0 for no replay."""
    words: str = ""


def meant(known: Memory, deleted: Deleted) -> State:
    """Return the state that the options select. The default is the state just before the deletion, if recorded."""
    if deleted.snapshot:
        snapshots = SnapshotStore(known.store, known.uid).catalogue().snapshots
        return State(restore_plan.chosen(snapshots, deleted.snapshot, deleted.at, time.time()).name)
    history = History(known)
    if deleted.at:
        base = restore_plan.chosen(history.snapshots, None, deleted.at, time.time())
        revision = history.revision_at(base, restore_plan.instant(deleted.at))
        return State(base.name, revision, f"the state at {deleted.at}")
    with step("looking for the deletion"):
        first_change = deletion(history.backwards(), deleted.namespace, deleted.object)
    snapshot = history.before(first_change.revision - 1) if first_change else None
    if first_change is None or snapshot is None:
        return State()
    return State(
        snapshot.name, first_change.revision - 1, f"the state just before the deletion at {clock(first_change.time)}"
    )


def ask(known: Memory, deleted: Deleted, state: State, what: str, *, carry_out: bool = False) -> Response:
    """Send an undelete request to the machines. Without `carry_out`, they only report what they would do."""
    with step(what):
        return asked(
            known,
            RequestKind.UNDELETE,
            snapshot=state.snapshot,
            revision=state.revision,
            namespace=deleted.namespace,
            object=deleted.object,
            carry_out=carry_out,
            overwrite=deleted.overwrite,
        )
