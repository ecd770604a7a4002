"""`kube-ha changes`: lists created, changed and deleted objects, or shows the diffs of one object."""

import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from kube_ha.cli import audit_trail, moments
from kube_ha.cli.audit_trail import AuditTrail
from kube_ha.cli.history import History, is_meant
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.snapshots import asked
from kube_ha.node.agent.backup.change_store import BrokenSegmentError
from kube_ha.node.etcd.changes import Change
from kube_ha.node.etcd.snapshots import RequestKind
from kube_ha.node.kubernetes.stored import Name, is_kind, manager, named
from kube_ha.toolchain.progress import console, print_table, step

BY_THEMSELVES: Final = frozenset(
    {"leases", "masterleases", "peerserverleases", "events", "endpoints", "endpointslices", "ranges"}
)
"""Resources that change constantly or as a side effect. They are shown only if `--kind` selects them."""

VERSIONS: Final = 50
"""Maximum number of diffs shown for one object, newest kept. Each diff costs an API server request."""


@dataclass(frozen=True)
class Asked:
    since: str
    namespace: str = ""
    kind: str = ""
    object: str = ""
    """Object to show diffs for, as kind/name or kind/namespace/name."""

    def shows(self, one: Name) -> bool:
        if self.namespace and self.namespace != (one.name if one.resource == "namespaces" else one.namespace):
            return False
        return is_kind(one.resource, self.kind) if self.kind else one.resource not in BY_THEMSELVES


@dataclass
class Row:
    """A table row: one creation, one deletion, or consecutive updates of one object."""

    what: str
    name: Name
    first: float
    last: float
    times: int = 1
    by: dict[str, None] = field(default_factory=dict)
    """Authors in order of first appearance. The dict serves as an ordered set."""

    @property
    def cells(self) -> tuple[str, ...]:
        repeats = f"{self.times} times until {clock(self.last)}" if self.times > 1 else ""
        return clock(self.first), self.what, str(self.name), ", ".join(self.by), repeats


def show(known: Memory, wanted: Asked) -> int:
    """Print the changes, oldest first.

    Raises:
        RefusedError: An option is invalid, or no changes are recorded.
    """
    begin = since(wanted.since, datetime.now().astimezone())
    history = History(known)
    if not history.segments:
        raise RefusedError("no changes have been recorded yet. Check that kube-ha:etcd.changes is not turned off")
    if (oldest := min(segment.time for segment in history.segments)) > begin:
        console.print(f"the change history starts at {clock(oldest)}")
    try:
        if wanted.object:
            return compare(known, history, wanted, begin)
        table_rows = rows(history.since(begin), wanted, trail_since(known, begin))
    except BrokenSegmentError as error:
        raise RefusedError(f"{error}. To see the changes after this point, pass a later time to --since") from None
    if table_rows:
        print_table((), (row.cells for row in table_rows))
    else:
        console.print("no matching changes")
    return 0


def since(text: str, now: datetime) -> float:
    """Parse `--since`, a duration such as 30m or a time as for `--at`, into a Unix time. Raise `RefusedError` if
    invalid.
    """
    try:
        return moments.read(f"{text} ago" if moments.AGO.fullmatch(f"{text} ago") else text, now).timestamp()
    except moments.UnclearError as error:
        raise RefusedError(f"--since {text}: {error}. A duration also works: 30m, 2h, 1d") from None


def rows(changes: Iterable[Change], wanted: Asked, trail: AuditTrail) -> list[Row]:
    result: list[Row] = []
    latest: dict[Name, Row] = {}
    for change in changes:
        name = named(change.key)
        if name is None or not wanted.shows(name):
            continue
        action = verb(change)
        row = latest.get(name)
        if row is not None and row.what == action == "changed":
            row.last, row.times = change.time, row.times + 1
        else:
            latest[name] = row = Row(action, name, change.time, change.time)
            result.append(row)
        if user := author(trail, name, change):
            row.by[user] = None
    return result


def verb(one: Change) -> str:
    return "deleted" if one.deleted else "created" if one.version == 1 else "changed"


def trail_since(known: Memory, begin: float) -> AuditTrail:
    with step("reading the audit log"):
        return audit_trail.read(known, begin, time.time())


def author(trail: AuditTrail, name: Name | None, one: Change) -> str:
    """Return the user from the audit log, else the object's field manager, else ""."""
    return (trail.author(name, one.time, verb(one)) if name else "") or manager(one.value)


def compare(known: Memory, history: History, wanted: Asked, begin: float) -> int:
    """Print a diff for each change of one object.

    Raises:
        RefusedError: `--object` is invalid, or no snapshot covers the changes.
    """
    kind, namespace, name = parts(wanted)
    matching = [change for change in history.since(begin) if is_meant(named(change.key), namespace, f"{kind}/{name}")]
    if not matching:
        console.print(f"{wanted.object} has no changes in this period")
        return 0
    shown = matching[-VERSIONS:]
    # The first diff also needs the revision before the first change.
    revisions = (shown[0].revision - 1, *(change.revision for change in shown))
    snapshot = history.before(revisions[0])
    if snapshot is None:
        raise RefusedError(
            f"cannot show the change of {wanted.object} at {clock(shown[0].time)}: there is no earlier"
            " snapshot with a complete history up to that change. Pass a later time to --since"
        )
    stored_name = named(shown[0].key)
    resource = ".".join(filter(None, (stored_name.resource, stored_name.group))) if stored_name else kind
    trail = trail_since(known, begin)
    with step("loading earlier versions into a temporary API server"):
        response = asked(
            known, RequestKind.VERSIONS, snapshot=snapshot.name, revision=revisions[-1], revisions=revisions,
            namespace=namespace, object=f"{resource}/{name}",
        )  # fmt: skip
    if len(matching) > len(shown):
        print(f"{len(matching) - len(shown)} earlier changes are not shown")
    for change, text in zip(shown, response.report, strict=True):
        user = author(trail, stored_name, change)
        print(f"{clock(change.time)}  {verb(change)}{user and f' by {user}'}")
        print("".join(f"    {line}\n" for line in text.splitlines()), end="")
    return 0


def parts(wanted: Asked) -> tuple[str, str, str]:
    """Return the kind, namespace and name from `--object`. Raise `RefusedError` if the value is invalid."""
    match wanted.object.split("/"):
        case [kind, name] if kind and name:
            return kind, wanted.namespace, name
        case [kind, namespace, name] if kind and name and wanted.namespace in ("", namespace):
            return kind, namespace, name
    raise RefusedError(
        f"--object {wanted.object}: expected kind/namespace/name (deployment/shop/web), kind/name together"
        " with --namespace, or kind/name of a cluster-scoped object (clusterrole/view)"
    )


def clock(moment: float) -> str:
    """Format a Unix time in the local time zone. Omit the date if it is today."""
    return time.strftime("%T" if time.strftime("%F", time.localtime(moment)) == time.strftime("%F") else "%F %T",
                         time.localtime(moment))  # fmt: skip
