"""`kube-ha undelete`: recreates deleted objects from an earlier state and leaves all other objects unchanged."""

import time
from dataclasses import dataclass, replace

from kube_ha.cli.backup import resource_names, restore_plan
from kube_ha.cli.backup.changes import format_time
from kube_ha.cli.backup.history import History, find_deletion, recent_changes
from kube_ha.cli.backup.live_revisions import await_recorded_changes
from kube_ha.cli.backup.snapshots import format_duration
from kube_ha.cli.backup.stored import ENCRYPTED, is_kind
from kube_ha.cli.base.confirmation import confirm
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import open_storage
from kube_ha.node.backup.objects import object_recovery
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import Recovery, RequestKind, Response, Snapshot
from kube_ha.node.base import released_sentences
from kube_ha.operations.backup.requests import notify_machines, request_and_wait
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import console, print_info, step


@dataclass(frozen=True)
class UndeleteOptions:
    namespace: str = ""
    object: str = ""
    """The Kubernetes object to recreate, as kind/name."""
    snapshot: str | None = None
    at: str | None = None
    yes: bool = False
    overwrite: bool = False

    def normalized(self) -> UndeleteOptions:
        """Return a copy of the options, with any namespace moved from the `object` field to the `namespace` field.

        `object` may be `kind/namespace/name`, as `kube-ha changes` prints it. It may also be `namespace/NAME`, which
        selects a whole namespace.
        """
        match self.object.split("/"):
            case [kind, namespace, name] if self.namespace in ("", namespace):
                return replace(self, namespace=namespace, object=f"{kind}/{name}")
            case [kind, name] if is_kind("namespaces", kind) and "." not in kind:
                return replace(self, namespace=name, object="")
        return self


def undelete(engine: Engine, options: UndeleteOptions) -> int:
    """Run `kube-ha undelete`: list the deleted objects, ask for confirmation, and recreate them.

    Return the exit status, which is 1 if an object or a workload's pod is still missing.

    Raises:
        RefusedError: No object was selected, no snapshot contains it, or the user did not confirm.
    """
    options, started = options.normalized(), time.monotonic()
    if reason := object_recovery.selection_error(options.namespace, options.object):
        raise RefusedError(reason)
    storage = open_storage(engine)
    # After this notice, the machines poll often. They then see the request at once.
    notify_machines(storage)
    if not options.snapshot:
        with step("waiting for the latest changes to be recorded"):
            await_recorded_changes(storage, started)
    state, preview = preview_recovery(storage, options)
    age = format_duration(time.time() - taken.time) if (taken := Snapshot.parse(str(preview.snapshot))) else "?"
    # Older agents can only use a snapshot, and return no revision.
    description = state.description if preview.revision else f"snapshot {preview.snapshot}, {age} old,"
    print_info(f"{description} {preview.report[0]}")
    for line in preview.report[1:]:
        print_info(f"  {line}")
    if recovery_of(preview).is_empty:
        console.print(
            "Nothing was recovered. To use another point in time, add --at TIME. `kube-ha changes` shows when"
            " objects were deleted. To also revert changed objects, add --overwrite"
        )
        return 0 if recovery_of(preview).has_existing and is_complete(preview) else 1
    if not options.yes:
        confirm(engine.cluster, "restore these objects")
    state = State(preview.snapshot, preview.revision)
    result = request_undelete(
        storage, options, state, "restoring the objects and waiting for their pods", carry_out=True, preview=preview.id
    )
    for line in result.report:
        print_info(line)
    if recovery_of(result).is_empty:
        console.print("Nothing was recovered, because the cluster changed after the preview. Run this command again")
        return 1
    if not is_complete(result):
        console.print("The recovery is incomplete. The report above names each cause and the next step")
        return 1
    return 0


def is_complete(response: Response) -> bool:
    return not response.earlier_revision and not recovery_of(response).has_failures


def recovery_of(response: Response) -> Recovery:
    return response.recovery or Recovery(**released_sentences.recovery_in(response.report))


@dataclass(frozen=True)
class State:
    snapshot: str | None = None
    """Name of the etcd snapshot to recover deleted objects from.

    With None, the newest snapshot that contains the objects is used.
    """
    revision: int = 0
    """The etcd revision to recover objects from, or 0 to use the snapshot as it is.

    The revision is reached by replaying recorded etcd changes onto the snapshot.
    """
    description: str = ""
    fallback: State | None = None
    """State to use instead, unless the object is terminating in this state."""


def preview_recovery(storage: ClusterStorage, options: UndeleteOptions) -> tuple[State, Response]:
    """Return the state to recover from, and the agents' dry run for that state.

    The workstation cannot read encrypted objects. If the agents find that the object was already terminating, the
    search continues at the revision that they return.
    """
    state = select_state(storage, options)
    while True:
        preview = request_undelete(storage, options, state, "loading the earlier state into a temporary API server")
        revision = 0 if options.at or options.snapshot or not state.revision else preview.earlier_revision
        if 0 < revision < state.revision:
            snapshot = History(storage).base_snapshot(revision)
            state = State(snapshot.name, revision, "the state just before the deletion began") if snapshot else State()
        elif state.fallback:
            state = state.fallback
        else:
            return state, preview


def select_state(storage: ClusterStorage, options: UndeleteOptions) -> State:
    """Return the snapshot and etcd revision from which to recover deleted Kubernetes objects.

    The user can choose them with `--snapshot` or `--at`. The default is the revision just before the deletion. If the
    deletion was not recorded, the agents choose a snapshot.
    """
    if options.snapshot:
        snapshots = SnapshotStore(storage.store, storage.uid).catalogue().snapshots
        return State(restore_plan.select_snapshot(snapshots, options.snapshot, options.at, time.time()).name)
    history = History(storage)
    if options.at:
        base = restore_plan.select_snapshot(history.snapshots, None, options.at, time.time())
        revision = history.revision_at(base, restore_plan.parse_timestamp(options.at))
        return State(base.name, revision, f"the state at {options.at}")
    with step("looking for the deletion"):
        selected = options.object
        changes = recent_changes(history.backwards(), options.namespace, selected)
        kind, _, name = selected.partition("/")
        first_change = find_deletion(changes, options.namespace, selected)
        if first_change is None and (resource := resource_names.resolve(storage, history, kind)):
            selected = f"{resource}/{name}"
            changes = recent_changes(history.backwards(), options.namespace, selected)
            first_change = find_deletion(changes, options.namespace, selected)
    state = State()
    if first_change and (snapshot := history.base_snapshot(first_change.revision - 1)):
        description = f"the state just before the deletion at {format_time(first_change.time)}"
        state = State(snapshot.name, first_change.revision - 1, description)
    # An encrypted write may have started a deletion that still waits for a finalizer.
    if changes and changes[0].value.startswith(ENCRYPTED) and (snapshot := history.base_snapshot(changes[0].revision)):
        return State(snapshot.name, changes[0].revision, fallback=state)
    return state


def request_undelete(
    storage: ClusterStorage,
    options: UndeleteOptions,
    state: State,
    progress_label: str,
    *,
    carry_out: bool = False,
    preview: str = "",
) -> Response:
    """Ask the cluster's agents to recreate the deleted objects, and wait for the response.

    With `carry_out=False` this is a dry run: the response only lists what would be recreated. `preview` is the ID of
    the dry run that this request carries out.
    """
    with step(progress_label):
        return request_and_wait(
            storage,
            RequestKind.UNDELETE,
            snapshot=state.snapshot,
            revision=state.revision,
            namespace=options.namespace,
            object=options.object,
            carry_out=carry_out,
            overwrite=options.overwrite,
            preview=preview,
        )
