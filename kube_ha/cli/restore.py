"""`make restore`: a cluster's etcd becomes what a snapshot holds. The machines do it; this orders it and watches."""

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
"""After so long without news the terminal says what is being waited for."""
READY_SECONDS: Final = 180.0


@dataclass(frozen=True)
class Wanted:
    """The command line's options."""

    snapshot: str | None = None
    at: str | None = None
    dry_run: bool = False
    yes: bool = False
    supersede: bool = False
    source: Path | None = None
    """A file, instead of a snapshot of the stack's own."""

    @property
    def is_newest(self) -> bool:
        """Whether nothing is named: as little as possible is to be lost."""
        return self.snapshot is None and self.at is None and self.source is None


def restore(engine: Engine, wanted: Wanted) -> int:
    """Choose, check, say what is lost, ask, order, watch; the exit status.

    Raises:
        RefusedError: it may not, or was not confirmed; nothing was changed.
        CloudError: the object store does not answer or refuses.
    """
    # A snapshot of another second than the stored ones is made here, and may be large.
    with tempfile.TemporaryDirectory(prefix="kube-ha-restore-") as folder:
        return carry_out(engine, wanted, Path(folder))


def carry_out(engine: Engine, wanted: Wanted, folder: Path) -> int:
    """The same, with a folder that is there as long."""
    begun, known = time.monotonic(), memory(engine)
    source = chosen(engine, known, wanted, folder)
    record = record_of(known)
    before, etag = order_of(known)
    if not wanted.supersede:
        plan.refuse_while_another_runs(progress_of(known, before) if before else None, time.time())
    machines = presences(known)
    say(f"stack {engine.stack}: this snapshot replaces the data of etcd, which each member sets aside")
    for line in (*source.told, f"lost      {source.lost(newest_revision(machines), before)}"):
        say(f"  {line}")
    if wanted.dry_run:
        console.print("dry run: nothing was changed")
        return 0
    if not wanted.yes:
        confirm(engine.cluster, "restore it")
        begun = time.monotonic()
    if wanted.is_newest:
        # Writes made while the question was on the screen.
        source = advanced(known, source, None, folder)
    source.bring(known)
    bump = plan.bump(source.revision, before)
    order = RestoreOrder(
        generation=(generation := plan.next_generation(record, before, time.time())),
        token=f"{known.uid}-{generation}-{secrets.token_hex(8)}",
        members=record.members,
        snapshot=source.key,
        sha256=source.sha256,
        begins_at=source.revision + bump,
        bump=bump,
        masters=masters(machines),
        time=time.time(),
    )
    try:
        known.store.put(Keys(known.uid).restore, order.encode(), if_absent=etag is None, if_match=etag)
    except ConflictError:
        raise RefusedError("another restore was ordered at the same moment; see what it does, then try again") from None
    say(f"ordered: generation {generation}. The machines carry it out, even if you close this terminal.")
    return watch(engine, known, order, source, before, begun=begun)


def chosen(engine: Engine, known: Memory, wanted: Wanted, folder: Path) -> Source:
    """The source that the command line means. Raises `RefusedError` if that may not be restored."""
    if wanted.source is None:
        found = stored(known, wanted.snapshot, wanted.at)
        if wanted.snapshot is not None:
            return found
        return advanced(known, found, plan.instant(wanted.at) if wanted.at else None, folder)
    if wanted.snapshot is not None or wanted.at is not None:
        raise RefusedError("FROM brings a file; SNAPSHOT and AT choose a snapshot of the stack's own: give one of them")
    return brought(known, wanted.source, remembered(engine.resources()).get("network.serviceCidr"))


def watch(
    engine: Engine, known: Memory, order: RestoreOrder, source: Source, before: RestoreOrder | None, *, begun: float
) -> int:
    """Say what the machines do until the API answers; the exit status."""
    said: set[str] = set()
    news = time.monotonic()
    try:
        while not (progress := progress_of(known, order)).finished:
            for line in [line for line in events(progress) if line not in said]:
                said.add(line)
                news = tell(begun, line)
            if progress.is_impossible:
                complain(f"{progress.stage()}; nothing was stopped, nothing is lost", "not restored:")
                return 1
            if time.monotonic() - news > WAITING_SECONDS:
                news = tell(begun, progress.stage())
            time.sleep(POLL_SECONDS)
        for line in [line for line in events(progress) if line not in said]:
            tell(begun, line)
        tell(begun, f"generation {order.generation} serves")
        if progress.ended_at is not None:
            tell(begun, f"lost {source.lost_in_the_end(progress.ended_at, before)}; kept aside on the members")
        return await_ready(engine, begun)
    except KeyboardInterrupt:
        console.print("\nthe restore continues by itself: make machines shows how far it is")
        return 130


def events(progress: Progress) -> list[str]:
    """The events so far, a line each, in the order of the steps."""
    return [
        *(f"{name}: has the snapshot" for name in sorted(progress.prepared)),
        *(f"{name}: cannot restore it: {why}" for name, why in progress.failed.items()),
        *(f"{name}: control plane stopped" for name in sorted(progress.stopped)),
        *(
            f"{name}: left the old history" + (f" at revision {revision}" if revision else "")
            for name, revision in progress.left.items()
        ),
    ]


def tell(begun: float, line: str) -> float:
    """A line with the seconds since the command; when it was said."""
    say(f"  {time.monotonic() - begun:5.1f} s  {line}")
    return time.monotonic()


def await_ready(engine: Engine, begun: float) -> int:
    """Wait until the API says that it is ready."""
    end = time.monotonic() + READY_SECONDS
    while time.monotonic() < end:
        # Refused is a way in as well, as long as no API server is there.
        with suppress(RefusedError), administrator(engine) as kubectl:
            while time.monotonic() < end:
                with suppress(RefusedError):
                    kubectl.run("get", "--raw", "/readyz")
                    tell(begun, "the API is ready")
                    return 0
                time.sleep(POLL_SECONDS)
        time.sleep(POLL_SECONDS)
    console.print(f"[red]etcd is restored, but no API server is ready after {READY_SECONDS:.0f} s:[/] make machines")
    return 1


def record_of(known: Memory) -> Record:
    """The cluster's record.

    Raises:
        RefusedError: the cluster never formed.
    """
    try:
        return Record.model_validate_json(known.store.get(Keys(known.uid).record)[0])
    except NotFoundError:
        raise RefusedError(
            f"cluster {known.uid} has no record: no member of it ever started; see make machines"
        ) from None


def order_of(known: Memory) -> tuple[RestoreOrder | None, str | None]:
    """The last order there was, with its etag."""
    try:
        content, etag = known.store.get(Keys(known.uid).restore)
    except NotFoundError:
        return None, None
    return RestoreOrder.model_validate_json(content), etag


def progress_of(known: Memory, order: RestoreOrder) -> Progress:
    """How far an order is."""
    prefix = RestoreKeys(known.uid, order.generation).prefix
    objects = {entry.key: known.store.get(entry.key)[0] for entry in known.store.list(prefix)}
    return Progress.read(order, known.uid, objects)


def presences(known: Memory) -> list[dict[str, Any]]:
    """The machines' own records."""
    prefix = Keys(known.uid).presence("").removesuffix(".json")
    return [json.loads(known.store.get(entry.key)[0]) for entry in known.store.list(prefix)]


def newest_revision(machines: list[dict[str, Any]]) -> int | None:
    """The highest revision that a member says it has; None where none can be asked from here."""
    found = [revision for machine in machines if (revision := revision_at(machine["address"])) is not None]
    return max(found, default=None)


def revision_at(address: str) -> int | None:
    """From the metrics of the member at `address`, if there is one and it answers."""
    try:
        with urllib.request.urlopen(metrics_url(address, "/metrics"), timeout=2) as answer:  # noqa: S310
            lines = answer.read().decode().splitlines()
    except OSError:
        return None
    gauge = "etcd_debugging_mvcc_current_revision "
    return next((int(float(line.removeprefix(gauge))) for line in lines if line.startswith(gauge)), None)
