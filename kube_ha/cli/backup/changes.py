"""`kube-ha changes`: lists created, changed and deleted objects, or shows the diffs of one object."""

import time
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final

from kube_ha.cli.backup import audit_trail, resource_names
from kube_ha.cli.backup.audit_trail import AuditTrail
from kube_ha.cli.backup.history import History, matches_object
from kube_ha.cli.backup.stored import Name, has_kind, last_manager, parse_key
from kube_ha.cli.base import time_parsing
from kube_ha.node.backup.change_store import BrokenSegmentError
from kube_ha.node.backup.changes import Change
from kube_ha.node.backup.snapshots import RequestKind
from kube_ha.operations.backup.requests import request_and_wait
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import console, print_json, print_table, print_text, step

NOISY_RESOURCES: Final = frozenset(
    {"leases", "masterleases", "peerserverleases", "events", "endpoints", "endpointslices", "ranges"}
)
"""Kubernetes resource types that `kube-ha changes` hides unless `--kind` selects them.

These resources change constantly, or as a side effect of other changes.
"""

MAX_DIFFS: Final = 50
"""Maximum number of diffs shown for one object. The newest are shown. Each diff costs an API server request."""


@dataclass(frozen=True)
class ChangesOptions:
    since: str
    namespace: str = ""
    kind: str = ""
    object: str = ""
    """Object to show diffs for, as kind/name or kind/namespace/name."""
    as_json: bool = False

    def matches(self, name: Name) -> bool:
        if self.namespace and self.namespace != (name.name if name.resource == "namespaces" else name.namespace):
            return False
        return has_kind(name, self.kind) if self.kind else name.resource not in NOISY_RESOURCES


@dataclass
class Row:
    """A table row: one creation, one deletion, or consecutive updates of one object."""

    action: str
    name: Name
    first: float
    last: float
    times: int = 1
    authors: dict[str, None] = field(default_factory=dict)
    """Users who made the changes in this table row, in order of first appearance. The dict serves as an ordered set."""

    @property
    def cells(self) -> tuple[str, ...]:
        repeats = f"{self.times} times until {format_time(self.last)}" if self.times > 1 else ""
        return format_time(self.first), self.action, str(self.name), ", ".join(self.authors), repeats

    def to_json(self) -> dict[str, object]:
        return {
            "object": str(self.name), "action": self.action, "first": self.first, "last": self.last,
            "count": self.times, "authors": list(self.authors),
        }  # fmt: skip


def print_changes(storage: ClusterStorage, options: ChangesOptions) -> int:
    begin = parse_since(options.since, datetime.now().astimezone())
    history = History(storage)
    if not history.segments:
        raise RefusedError(
            "no changes to Kubernetes objects have been recorded yet. If kube-ha:etcd.changes is set to"
            " false, set it to true to start recording"
        )
    if (oldest := min(segment.time for segment in history.segments)) > begin:
        console.print(f"the change history starts at {format_time(oldest)}")
    try:
        if options.object:
            return print_diffs(storage, history, options, begin)
        trail = load_audit_trail(storage, begin)
        table_rows = build_rows(history.since(begin), options, trail)
        if not table_rows and (resource := resource_names.resolve(storage, history, options.kind)):
            table_rows = build_rows(history.since(begin), replace(options, kind=resource), trail)
    except BrokenSegmentError as error:
        raise RefusedError(f"{error}. To skip the damaged part of the history, pass a later time to --since") from None
    if options.as_json:
        print_json([row.to_json() for row in table_rows])
    elif table_rows:
        print_table((), (row.cells for row in table_rows))
    else:
        console.print("no matching changes")
    return 0


def parse_since(text: str, now: datetime) -> float:
    """Return the Unix time for the value of `--since`: a duration such as 30m, or a point in time."""
    try:
        return time_parsing.parse_time(
            f"{text} ago" if time_parsing.AGO.fullmatch(f"{text} ago") else text, now
        ).timestamp()
    except time_parsing.InvalidTimeError as error:
        raise RefusedError(
            f"--since {text} is invalid: {error}. You can also pass a duration, such as 30m, 2h or 1d"
        ) from None


def build_rows(changes: Iterable[Change], options: ChangesOptions, trail: AuditTrail) -> list[Row]:
    result: list[Row] = []
    latest: dict[Name, Row] = {}
    for change in changes:
        name = parse_key(change.key)
        if name is None or not options.matches(name):
            continue
        action = verb(change)
        row = latest.get(name)
        if row is not None and row.action == action == "changed":
            row.last, row.times = change.time, row.times + 1
        else:
            latest[name] = row = Row(action, name, change.time, change.time)
            result.append(row)
        if user := author(trail, name, change):
            row.authors[user] = None
    return result


def verb(change: Change) -> str:
    return "deleted" if change.deleted else "created" if change.version == 1 else "changed"


def load_audit_trail(storage: ClusterStorage, begin: float) -> AuditTrail:
    with step("reading the audit log"):
        return audit_trail.read(storage, begin, time.time())


def author(trail: AuditTrail, name: Name | None, change: Change) -> str:
    """Return who made a change to a Kubernetes object, or "" if that is unknown.

    The user in the audit log is preferred. If there is none, return the object's last field manager.
    """
    return (trail.author(name, change.time, verb(change)) if name else "") or last_manager(change.value)


def print_diffs(storage: ClusterStorage, history: History, options: ChangesOptions, begin: float) -> int:
    """Print a diff for each change of one Kubernetes object since the Unix time `begin`.

    Raises:
        RefusedError: `--object` is invalid, or no snapshot is old enough to rebuild the object's earlier versions.
    """
    kind, namespace, name = parse_object(options)
    matching = [
        change for change in history.since(begin) if matches_object(parse_key(change.key), namespace, f"{kind}/{name}")
    ]
    if not matching and (full_name := resource_names.resolve(storage, history, kind)) not in ("", kind):
        return print_diffs(storage, history, replace(options, namespace=namespace, object=f"{full_name}/{name}"), begin)
    if not matching:
        console.print(f"{options.object} has no changes in this period")
        if options.as_json:
            print_json([])
        return 0
    shown = matching[-MAX_DIFFS:]
    # The first diff also needs the revision before the first change.
    revisions = (shown[0].revision - 1, *(change.revision for change in shown))
    snapshot = history.base_snapshot(revisions[0])
    if snapshot is None:
        raise RefusedError(
            f"cannot show how {options.object} changed at {format_time(shown[0].time)}. kube-ha needs an"
            " earlier etcd snapshot and a record of every change after that snapshot, but found no such"
            " snapshot. Pass a later time to --since"
        )
    stored_name = parse_key(shown[0].key)
    resource = ".".join(filter(None, (stored_name.resource, stored_name.group))) if stored_name else kind
    trail = load_audit_trail(storage, begin)
    with step("loading the object's earlier versions into a temporary API server"):
        response = request_and_wait(
            storage, RequestKind.VERSIONS, snapshot=snapshot.name, revision=revisions[-1], revisions=revisions,
            namespace=namespace, object=f"{resource}/{name}",
        )  # fmt: skip
    if len(matching) > len(shown):
        console.print(f"{len(matching) - len(shown)} earlier changes are not shown")
    diffs = [
        (change, author(trail, stored_name, change), text) for change, text in zip(shown, response.report, strict=True)
    ]
    if options.as_json:
        print_json(
            [
                {"time": change.time, "action": verb(change), "author": user, "diff": text}
                for change, user, text in diffs
            ]
        )
        return 0
    for change, user, text in diffs:
        print_text(f"{format_time(change.time)}  {verb(change)}{user and f' by {user}'}")
        for line in text.split("\n") if text else ():
            print_text(f"    {line}")
    return 0


def parse_object(options: ChangesOptions) -> tuple[str, str, str]:
    match options.object.split("/"):
        case [kind, name] if kind and name:
            return kind, options.namespace, name
        case [kind, namespace, name] if kind and name and options.namespace in ("", namespace):
            return kind, namespace, name
    raise RefusedError(
        f"--object {options.object}: expected kind/namespace/name, such as deployment/shop/web. If you pass"
        " --namespace or the object has no namespace, use kind/name, such as clusterrole/view"
    )


def format_time(moment: float) -> str:
    """Format a Unix time in the local time zone. Omit the date if it is today."""
    return time.strftime("%T" if time.strftime("%F", time.localtime(moment)) == time.strftime("%F") else "%F %T",
                         time.localtime(moment))  # fmt: skip
