"""`make undelete`: deleted objects come back as they were, and everything else stays as it is."""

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
    """The command line's options."""

    namespace: str = ""
    object: str = ""
    """kind/name."""
    snapshot: str | None = None
    at: str | None = None
    yes: bool = False
    overwrite: bool = False

    def plain(self) -> "Deleted":
        """The same where the object is written as `make changes` shows it, kind/namespace/name, or is a namespace."""
        match self.object.split("/"):
            case [kind, namespace, name] if self.namespace in ("", namespace):
                return replace(self, namespace=namespace, object=f"{kind}/{name}")
            case [kind, name] if is_kind("namespaces", kind):
                return replace(self, namespace=name, object="")
        return self


def undelete(engine: Engine, deleted: Deleted) -> int:
    """Say what comes back, ask, and bring it back; the exit status is 1 where something could not be created.

    Raises:
        RefusedError: nothing is named, no snapshot has it, or it was not confirmed.
    """
    deleted, begun = deleted.plain(), time.monotonic()
    if why := revival.refused(deleted.namespace, deleted.object):
        raise RefusedError(why)
    known = memory(engine)
    with step("waiting for the last seconds' writes"):
        time.sleep(max(0, begun + LAG_SECONDS - time.monotonic()))
    state = meant(known, deleted)
    found = ask(known, deleted, state, "opening an earlier state beside the cluster")
    age = span(time.time() - taken.time) if (taken := Snapshot.parse(str(found.snapshot))) else "?"
    # An agent of an earlier version knows snapshots only.
    which = state.words if found.revision else f"snapshot {found.snapshot}, {age} old,"
    say(f"{which} {found.report[0]}")
    for line in found.report[1:]:
        say(f"  {line}")
    if found.report[0].endswith("nothing"):
        console.print("AT=time takes another state (make changes); OVERWRITE=1 also sets back what was changed")
        return 0
    if not deleted.yes:
        confirm(engine.cluster, "bring these back")
    state = State(found.snapshot, found.revision)
    done = ask(known, deleted, state, "bringing it back", carry_out=True)
    for line in done.report:
        say(line)
    return int(any(line.startswith("not created") for line in done.report))


@dataclass(frozen=True)
class State:
    """An earlier state of the cluster."""

    snapshot: str | None = None
    """None leaves it to the machines, which take the newest snapshot that has what is asked for."""
    revision: int = 0
    """Up to which the changes after the snapshot belong to it; 0: none."""
    words: str = ""


def meant(known: Memory, deleted: Deleted) -> State:
    """The state that the command line means, or the one just before the deletion, where that is known."""
    if deleted.snapshot:
        found = SnapshotStore(known.store, known.uid).catalogue().snapshots
        return State(restore_plan.chosen(found, deleted.snapshot, deleted.at, time.time()).name)
    history = History(known)
    if deleted.at:
        before = restore_plan.chosen(history.snapshots, None, deleted.at, time.time())
        revision = history.revision_at(before, restore_plan.instant(deleted.at))
        return State(before.name, revision, f"the state of {deleted.at}")
    with step("looking for the deletion"):
        began = deletion(history.backwards(), deleted.namespace, deleted.object)
    snapshot = history.before(began.revision - 1) if began else None
    if began is None or snapshot is None:
        return State()
    return State(snapshot.name, began.revision - 1, f"the state just before the deletion at {clock(began.time)}")


def ask(known: Memory, deleted: Deleted, state: State, what: str, *, carry_out: bool = False) -> Response:
    """Have a machine do it."""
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
