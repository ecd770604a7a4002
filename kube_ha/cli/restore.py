"""`kube-ha restore`: replaces etcd's data with a snapshot.

The command writes a restore order to the object store and reports progress. The machines perform the restore.
"""

import json
import secrets
import tempfile
import time
import urllib.request
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.cli import restore_plan as plan
from kube_ha.cli.confirmation import confirm
from kube_ha.cli.deletion import remembered
from kube_ha.cli.engine import Engine
from kube_ha.cli.object_store import Memory, memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.restore_second import advanced
from kube_ha.cli.restore_source import Source, brought, stored
from kube_ha.cli.way_in import administrator
from kube_ha.node.agent.cloud import ConflictError, NotFoundError
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.node.etcd.record import Keys, Record, RestoreOrder
from kube_ha.node.etcd.restore import Progress, RestoreKeys, masters
from kube_ha.toolchain.progress import complain, console, say

POLL_SECONDS: Final = 0.5
WAITING_SECONDS: Final = 20.0
"""Time without a new event after which the current stage is printed."""
READY_SECONDS: Final = 180.0


@dataclass(frozen=True)
class Wanted:
    snapshot: str | None = None
    at: str | None = None
    dry_run: bool = False
    yes: bool = False
    supersede: bool = False
    source: Path | None = None
    """Snapshot file to restore instead of one of the stack's own snapshots."""

    @property
    def is_newest(self) -> bool:
        """Whether no source or time was given, which selects the latest recoverable state."""
        return self.snapshot is None and self.at is None and self.source is None


def restore(engine: Engine, wanted: Wanted) -> int:
    """Select and check the source, show the data loss, ask for confirmation, then start and follow the restore.

    Raises:
        RefusedError: A check failed, or the user did not confirm. Nothing was changed.
        CloudError: The object store is unreachable or denied access.
    """
    # A point-in-time restore builds its snapshot in this directory. The file can be large.
    with tempfile.TemporaryDirectory(prefix="kube-ha-restore-") as folder:
        return carry_out(engine, wanted, Path(folder))


def carry_out(engine: Engine, wanted: Wanted, folder: Path) -> int:
    started, storage = time.monotonic(), memory(engine)
    source = chosen(engine, storage, wanted, folder)
    record = record_of(storage)
    previous_order, etag = order_of(storage)
    if not wanted.supersede:
        plan.refuse_while_another_runs(progress_of(storage, previous_order) if previous_order else None, time.time())
    machines = presences(storage)
    say(
        f"stack {engine.stack}: this restore replaces all data in etcd. Each member keeps a copy of its current"
        " data on disk"
    )
    for line in (*source.told, f"lost      {source.lost(newest_revision(machines), previous_order)}"):
        say(f"  {line}")
    if wanted.dry_run:
        console.print("dry run: nothing was changed")
        return 0
    if not wanted.yes:
        confirm(engine.cluster, "restore it")
        started = time.monotonic()
    if wanted.is_newest:
        # Include the writes made while the confirmation prompt was open.
        source = advanced(storage, source, None, folder)
    source.bring(storage)
    bump = plan.bump(source.revision, previous_order)
    order = RestoreOrder(
        generation=(generation := plan.next_generation(record, previous_order, time.time())),
        token=f"{storage.uid}-{generation}-{secrets.token_hex(8)}",
        members=record.members,
        snapshot=source.key,
        sha256=source.sha256,
        begins_at=source.revision + bump,
        bump=bump,
        masters=masters(machines),
        time=time.time(),
    )
    try:
        storage.store.put(Keys(storage.uid).restore, order.encode(), if_absent=etag is None, if_match=etag)
    except ConflictError:
        raise RefusedError(
            "another restore was started at the same time, so this one was not. Check `kube-ha status --stack"
            f" {engine.stack}` before you try again"
        ) from None
    say(f"restore started (generation {generation}). It continues on the machines even if you close this terminal.")
    return watch(engine, storage, order, source, previous_order, begun=started)


def chosen(engine: Engine, known: Memory, wanted: Wanted, folder: Path) -> Source:
    """Return the source that the options select. Raise `RefusedError` if it cannot be restored."""
    if wanted.source is None:
        source = stored(known, wanted.snapshot, wanted.at)
        if wanted.snapshot is not None:
            return source
        return advanced(known, source, plan.instant(wanted.at) if wanted.at else None, folder)
    if wanted.snapshot is not None or wanted.at is not None:
        raise RefusedError(
            "--from cannot be combined with --snapshot or --at. Use --from for a file, or the other options for"
            " the stack's own snapshots"
        )
    return brought(known, wanted.source, remembered(engine.resources()).get("network.serviceCidr"))


def watch(
    engine: Engine, known: Memory, order: RestoreOrder, source: Source, before: RestoreOrder | None, *, begun: float
) -> int:
    """Print the machines' progress until the API server is ready. Return the exit status."""
    printed: set[str] = set()
    last_output = time.monotonic()
    try:
        while not (progress := progress_of(known, order)).finished:
            for line in [line for line in events(progress) if line not in printed]:
                printed.add(line)
                last_output = tell(begun, line)
            if progress.is_impossible:
                complain(f"{progress.stage()}. Nothing was stopped and no data was lost", "not restored:")
                return 1
            if time.monotonic() - last_output > WAITING_SECONDS:
                last_output = tell(begun, progress.stage())
            time.sleep(POLL_SECONDS)
        for line in [line for line in events(progress) if line not in printed]:
            tell(begun, line)
        tell(begun, f"the restored etcd cluster (generation {order.generation}) is serving")
        if progress.ended_at is not None:
            tell(
                begun,
                f"discarded {source.lost_in_the_end(progress.ended_at, before)}. The members keep the old data on disk",
            )
        return await_ready(engine, begun)
    except KeyboardInterrupt:
        console.print(
            f"\nthe restore continues on the machines. To follow it, run `kube-ha status --stack {engine.stack}`"
        )
        return 130


def events(progress: Progress) -> list[str]:
    """Return one line for each event so far, in the order of the restore steps."""
    return [
        *(f"{name}: has the snapshot" for name in sorted(progress.prepared)),
        *(f"{name}: cannot restore the snapshot: {reason}" for name, reason in progress.failed.items()),
        *(f"{name}: control plane stopped" for name in sorted(progress.stopped)),
        *(
            f"{name}: left the old etcd cluster" + (f" at revision {revision}" if revision else "")
            for name, revision in progress.left.items()
        ),
    ]


def tell(begun: float, line: str) -> float:
    """Print a line with the elapsed seconds. Return the current monotonic time."""
    say(f"  {time.monotonic() - begun:5.1f} s  {line}")
    return time.monotonic()


def await_ready(engine: Engine, begun: float) -> int:
    deadline = time.monotonic() + READY_SECONDS
    while time.monotonic() < deadline:
        # Opening API access also fails while no API server is running, so retry that too.
        with suppress(RefusedError), administrator(engine) as kubectl:
            while time.monotonic() < deadline:
                with suppress(RefusedError):
                    kubectl.run("get", "--raw", "/readyz")
                    tell(begun, "the API is ready")
                    return 0
                time.sleep(POLL_SECONDS)
        time.sleep(POLL_SECONDS)
    console.print(
        f"etcd is restored, but no API server is ready after {READY_SECONDS:.0f} s. Check `kube-ha status --stack"
        f" {engine.stack}` and `kube-ha logs MACHINE --stack {engine.stack}`"
    )
    return 1


def record_of(known: Memory) -> Record:
    try:
        return Record.model_validate_json(known.store.get(Keys(known.uid).record)[0])
    except NotFoundError:
        raise RefusedError(
            f"cannot restore: cluster {known.uid} has no record in the object store, so none of its etcd"
            " members has ever started. Check the machines with `kube-ha status`"
        ) from None


def order_of(known: Memory) -> tuple[RestoreOrder | None, str | None]:
    """Return the last restore order and its ETag, or (None, None) if there is none."""
    try:
        content, etag = known.store.get(Keys(known.uid).restore)
    except NotFoundError:
        return None, None
    return RestoreOrder.model_validate_json(content), etag


def progress_of(known: Memory, order: RestoreOrder) -> Progress:
    prefix = RestoreKeys(known.uid, order.generation).prefix
    objects = {entry.key: known.store.get(entry.key)[0] for entry in known.store.list(prefix)}
    return Progress.read(order, known.uid, objects)


def presences(known: Memory) -> list[dict[str, Any]]:
    prefix = Keys(known.uid).presence("").removesuffix(".json")
    return [json.loads(known.store.get(entry.key)[0]) for entry in known.store.list(prefix)]


def newest_revision(machines: list[dict[str, Any]]) -> int | None:
    """Return the highest revision of any etcd member, or None if no member is reachable."""
    revisions = [revision for machine in machines if (revision := revision_at(machine["address"])) is not None]
    return max(revisions, default=None)


def revision_at(address: str) -> int | None:
    """Return the revision from an etcd member's metrics, or None if they are unavailable."""
    try:
        with urllib.request.urlopen(metrics_url(address, "/metrics"), timeout=2) as response:  # noqa: S310
            lines = response.read().decode().splitlines()
    except OSError:
        return None
    gauge = "etcd_debugging_mvcc_current_revision "
    return next((int(float(line.removeprefix(gauge))) for line in lines if line.startswith(gauge)), None)
