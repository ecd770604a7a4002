"""`make changes`: what was created, changed and deleted, and when; of one object, what each change was."""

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
"""Written all the time, or with others: shown where their KIND is asked for."""

VERSIONS: Final = 50
"""Changes of one object that are shown, the latest ones: an API server is asked for each."""


@dataclass(frozen=True)
class Asked:
    """The command line's options."""

    since: str
    namespace: str = ""
    kind: str = ""
    object: str = ""
    """kind/name, or kind/namespace/name."""

    def shows(self, one: Name) -> bool:
        """Whether an object is one of those."""
        if self.namespace and self.namespace != (one.name if one.resource == "namespaces" else one.namespace):
            return False
        return is_kind(one.resource, self.kind) if self.kind else one.resource not in BY_THEMSELVES


@dataclass
class Row:
    """A run of like changes to an object."""

    what: str
    name: Name
    first: float
    last: float
    times: int = 1
    by: dict[str, None] = field(default_factory=dict)
    """The authors, the first one first."""

    @property
    def cells(self) -> tuple[str, ...]:
        """As a line of the table."""
        often = f"{self.times} times until {clock(self.last)}" if self.times > 1 else ""
        return clock(self.first), self.what, str(self.name), ", ".join(self.by), often


def show(known: Memory, wanted: Asked) -> int:
    """Print what changed, oldest first; the exit status.

    Raises:
        RefusedError: the words are unclear, or nothing was kept.
    """
    begin = since(wanted.since, datetime.now().astimezone())
    history = History(known)
    if not history.segments:
        raise RefusedError("no changes are kept yet; kube-ha:etcd.changes switches them off")
    if (oldest := min(one.time for one in history.segments)) > begin:
        console.print(f"changes are kept since {clock(oldest)}")
    try:
        if wanted.object:
            return compare(known, history, wanted, begin)
        found = rows(history.since(begin), wanted, trail_since(known, begin))
    except BrokenSegmentError as error:
        raise RefusedError(f"{error}: a later SINCE shows what came after it") from None
    if found:
        print_table((), (row.cells for row in found))
    else:
        console.print("nothing of that was changed")
    return 0


def since(text: str, now: datetime) -> float:
    """The Unix time that SINCE means: 30m, or a time as AT takes it.

    Raises:
        RefusedError: it is none.
    """
    try:
        return moments.read(f"{text} ago" if moments.AGO.fullmatch(f"{text} ago") else text, now).timestamp()
    except moments.UnclearError as error:
        raise RefusedError(f"SINCE={text}: {error}; or 30m, 2h, 1d") from None


def rows(changes: Iterable[Change], wanted: Asked, trail: AuditTrail) -> list[Row]:
    """The rows to show, in order of time; changes of an object that follow each other are one."""
    found: list[Row] = []
    latest: dict[Name, Row] = {}
    for one in changes:
        name = named(one.key)
        if name is None or not wanted.shows(name):
            continue
        what = verb(one)
        row = latest.get(name)
        if row is not None and row.what == what == "changed":
            row.last, row.times = one.time, row.times + 1
        else:
            latest[name] = row = Row(what, name, one.time, one.time)
            found.append(row)
        if by := author(trail, name, one):
            row.by[by] = None
    return found


def verb(one: Change) -> str:
    """The verb for a change."""
    return "deleted" if one.deleted else "created" if one.version == 1 else "changed"


def trail_since(known: Memory, begin: float) -> AuditTrail:
    """The API servers' audit log from a Unix time on."""
    with step("reading the audit log"):
        return audit_trail.read(known, begin, time.time())


def author(trail: AuditTrail, name: Name | None, one: Change) -> str:
    """A change's author: the user, or else the program; empty if neither is known."""
    return (trail.author(name, one.time, verb(one)) if name else "") or manager(one.value)


def compare(known: Memory, history: History, wanted: Asked, begin: float) -> int:
    """Print what each change of one object was; the exit status.

    Raises:
        RefusedError: the object is not clear, or no snapshot leads to its changes.
    """
    kind, namespace, name = parts(wanted)
    found = [one for one in history.since(begin) if is_meant(named(one.key), namespace, f"{kind}/{name}")]
    if not found:
        console.print(f"{wanted.object}: nothing of it was changed")
        return 0
    shown = found[-VERSIONS:]
    # The state before the first of them counts as well.
    revisions = (shown[0].revision - 1, *(one.revision for one in shown))
    snapshot = history.before(revisions[0])
    if snapshot is None:
        raise RefusedError(
            f"{wanted.object}: no snapshot leads to its change of {clock(shown[0].time)}; take a later SINCE"
        )
    stored = named(shown[0].key)
    resource = ".".join(filter(None, (stored.resource, stored.group))) if stored else kind
    trail = trail_since(known, begin)
    with step("opening the cluster's earlier states beside it"):
        answer = asked(
            known, RequestKind.VERSIONS, snapshot=snapshot.name, revision=revisions[-1], revisions=revisions,
            namespace=namespace, object=f"{resource}/{name}",
        )  # fmt: skip
    if len(found) > len(shown):
        print(f"{len(found) - len(shown)} earlier changes are left out")
    for one, text in zip(shown, answer.report, strict=True):
        by = author(trail, stored, one)
        print(f"{clock(one.time)}  {verb(one)}{by and f' by {by}'}")
        print("".join(f"    {line}\n" for line in text.splitlines()), end="")
    return 0


def parts(wanted: Asked) -> tuple[str, str, str]:
    """Kind, namespace and name of the one object. Raises `RefusedError` where they are not clear."""
    match wanted.object.split("/"):
        case [kind, name] if kind and name:
            return kind, wanted.namespace, name
        case [kind, namespace, name] if kind and name and wanted.namespace in ("", namespace):
            return kind, namespace, name
    raise RefusedError(
        f"OBJECT={wanted.object}: accepted: kind/namespace/name such as deployment/shop/web, kind/name beside a"
        " NAMESPACE, or kind/name of the whole cluster's such as clusterrole/view"
    )


def clock(moment: float) -> str:
    """A Unix time for people, in this machine's time zone; the day where it is not today's."""
    return time.strftime("%T" if time.strftime("%F", time.localtime(moment)) == time.strftime("%F") else "%F %T",
                         time.localtime(moment))  # fmt: skip
