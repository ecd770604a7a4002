"""Find the client behind a load, in the API server's list of open requests or in its audit log."""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from kube_ha.node.base.files import read_tail
from kube_ha.node.kubernetes import audit
from kube_ha.node.overload.usage import ALL, Group

DUMP: Final = "/debug/api_priority_and_fairness/dump_requests"
MANY_REQUESTS: Final = 8
MANY_SEATS: Final = 30
"""Seats of three large lists. A single informer never has more than one list of a resource open."""
MANY_WRITES: Final = 4
"""A node that does not serve the flood still sees single writes of other users, such as controllers."""
AUDIT_BYTES: Final = 256 * 1024
RESOURCE: Final = re.compile(r"[a-z0-9][-a-z0-9.]{0,252}")

Row = dict[str, str]


class Load(NamedTuple):
    user: str
    verb: str
    resource: str


def parse_dump(text: str) -> list[Row]:
    """Return the rows of the API server's table of waiting and running requests."""
    header, *lines = [re.split(r", +", line.strip()) for line in text.splitlines()] or [[]]
    return [dict(zip(header, cells, strict=False)) for cells in lines if len(cells) >= len(header) - 1]


def is_waiting(row: Row) -> bool:
    return row["RequestIndexInQueue"] != "-1"


def seats_by_load(rows: Iterable[Row]) -> dict[Load, list[int]]:
    """Return the seats of each open request, except those of the API server and the agent."""
    found = defaultdict(list)
    for row in rows:
        resource = f"{row['Resource'].rstrip(',')}.{row['APIVersion'].rpartition('/')[0]}".rstrip(".")
        if row["PriorityLevelName"] != "exempt" and row["InitialSeats"].isdecimal() and RESOURCE.fullmatch(resource):
            found[Load(row["UserName"], row["Verb"], resource)].append(int(row["InitialSeats"]))
    return found


def heavy_loads(seats: dict[Load, list[int]]) -> list[Load]:
    """Return the loads that exceed those of ordinary clients, heaviest first. Much lighter loads count as victims."""
    least = max(map(sum, seats.values()), default=0) / 2
    heavy = [
        load
        for load, each in seats.items()
        if sum(each) >= least and (len(each) >= MANY_REQUESTS or (each[2:] and sum(each) >= MANY_SEATS))
    ]
    return sorted(heavy, key=lambda load: -sum(seats[load]))


def is_confirmed(load: Load, plain_rows: Iterable[Row]) -> bool:
    """Return whether the table without details also shows several requests of this user.

    The details include request paths, with which one client could forge rows about another. Controllers and the
    service accounts of kube-system are listed by namespace, so they are never confirmed.
    """
    return sum(row["FlowDistingsher"] == load.user for row in plain_rows) > 2  # Kubernetes misspells this column.


def find_writer(root: Path, group: Group) -> str:
    """Return the user with the most recent writes to a group, or "" if this node has served too few."""
    users: Counter[str] = Counter()
    for line in read_tail(root / audit.LOG.lstrip("/"), AUDIT_BYTES).splitlines():
        with suppress(ValueError, KeyError, TypeError):
            event = json.loads(line)
            target = event["objectRef"]
            if (
                event["verb"] in ("create", "update", "patch")
                and target["resource"] == group.resource.partition(".")[0]
                and group.namespace in (ALL, target.get("namespace"))
            ):
                users[event.get("impersonatedUser", event["user"])["username"]] += 1
    return next((user for user, writes in users.most_common(1) if writes >= MANY_WRITES), "")
