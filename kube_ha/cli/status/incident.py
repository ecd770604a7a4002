"""Find the likely cause among a report's issues, and what users notice. Does no I/O.

The search starts at the issue with the worst impact, and follows `Causality.explains` back to the deepest cause.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from kube_ha.cli.status.model import Incident, Issue, MachineStatus
from kube_ha.cli.status.subjects import (
    API,
    FAILED_LAUNCH,
    LOST_MACHINE,
    MACHINE_STATES,
    MANAGED_PART,
    QUORUM,
    SILENT_MACHINE,
    STOPPED_MEMBER,
    UNHEALTHY_MACHINE,
    UNREAD_SOURCE,
    UNREADY_NODES,
)
from kube_ha.node.base import codes
from kube_ha.node.base.machine import Role
from kube_ha.node.etcd.reserve import IS_FULL
from kube_ha.node.healing.group_report import FAILING
from kube_ha.node.healing.remedies import Part
from kube_ha.node.overload import subjects as overload

ETCD_EXIT: Final = "etcd-exit"
EXITS: Final = tuple(f"{part}-exit" for part in Part)

API_IS_DOWN: Final = "The API is down. Pods keep running, but nothing is deployed, scaled or moved."
API_IS_SLOW: Final = "Requests to the API are slow or fail."
API_MAY_WORK: Final = "This workstation cannot use the API. Other clients may be unaffected."
API_MAY_FAIL: Final = "The API responded, but may fail at any time, because it depends on unhealthy machines."
UNKNOWN: Final = "Unknown, because this report is incomplete."
IMPACTS: Final = {
    QUORUM: API_IS_DOWN,
    API: API_IS_DOWN,
    overload.ETCD_FULL: "The API rejects all writes except plain deletions.",
    "leaders": "No pods are created or scheduled.",
    "dns": "Pods cannot resolve names.",
    "kube-proxy": "Pods on some nodes cannot reach Services.",
    "pods-cut-off": "Pods on some nodes cannot reach other pods, Services or DNS.",
    overload.DATA_FULL: "The API may refuse new objects, or run out of memory.",
    overload.BUSY_CLIENT: API_IS_SLOW,
    overload.MEMORY: API_IS_SLOW,
    "unreadable-object": "Lists of one type of object fail, and new pods that use this type may not start.",
    codes.CHECKS_FAILED: "Applications fail on the first updated node, and the update has stopped.",
    MANAGED_PART: "A part of the cluster is degraded.",
}
"""The impact on users of an issue with each subject. The worst impact comes first."""
RISKS: Final = {
    **dict.fromkeys(MACHINE_STATES, "None so far. Another failed machine may cause an outage."),
    FAILING: "None so far. Failed machines cannot be replaced.",
}
"""The impact of the problems that users do not notice yet."""

LIKELY_CAUSES: Final = (
    *overload.CAUSES, UNREAD_SOURCE, FAILED_LAUNCH, "disk", ETCD_EXIT, QUORUM, "stray-manifest", *EXITS,
    *MACHINE_STATES, MANAGED_PART, API, codes.CHECKS_FAILED, "leaders", "kube-proxy", "pods-cut-off", "dns-memory",
    "dns",
)  # fmt: skip
"""If several issues lead to the worst impact, the first of these subjects is named as the cause."""

INDEPENDENT: Final = frozenset(
    {"", UNREAD_SOURCE, FAILED_LAUNCH, LOST_MACHINE, QUORUM, "backup-space", "certificates", "clock", "disk"}
    | {"configuration-rejected", "stray-manifest", "unreadable-object", *overload.CAUSES}
)
"""Subjects that a failing API or machine does not cause. Any other task of an agent fails together with those."""
STOP_EVERYTHING: Final = frozenset({QUORUM, overload.BUSY_POD, *overload.STRAINED})
ADD_ONS: Final = ("dns", "aggregated-apis")
EFFECTS: Final = {
    **{cause: overload.CAUSES[index + 1 :] for index, cause in enumerate(overload.CAUSES)},
    overload.OTHER_MEMORY: ("dns-memory",),
    UNREAD_SOURCE: (SILENT_MACHINE,),
    FAILED_LAUNCH: (LOST_MACHINE,),
    **dict.fromkeys((LOST_MACHINE, SILENT_MACHINE, STOPPED_MEMBER), (QUORUM,)),
    MANAGED_PART: (API, UNREADY_NODES),
    codes.CHECKS_FAILED: ("kube-proxy", "pods-cut-off", *ADD_ONS),
    "leaders": ("kube-proxy", "pods-cut-off", UNREADY_NODES, *ADD_ONS, *EXITS, *Part),
    "kube-proxy": ("pods-cut-off", *ADD_ONS),
    "pods-cut-off": ("aggregated-apis",),
    "dns-memory": ("dns",),
    "dns": ("pods-cut-off",),
}
"""The subjects that an issue causes on any machine."""
LOCAL_EFFECTS: Final = {
    "disk": (ETCD_EXIT, STOPPED_MEMBER),
    ETCD_EXIT: (STOPPED_MEMBER,),
    "stray-manifest": EXITS,
    **dict.fromkeys(EXITS, (UNHEALTHY_MACHINE, "leaders", *Part)),
}
"""The subjects that an issue causes on its own machines."""
RUNBOOK_ENTRIES: Final = {
    QUORUM: "when-etcd-has-lost-its-quorum",
    API: "the-api-is-unreachable",
    UNREAD_SOURCE: "before-you-go-on-call",
    MANAGED_PART: "managed-clusters",
    **dict.fromkeys((*MACHINE_STATES, FAILED_LAUNCH, FAILING), "a-machine-stays-unhealthy"),
    **dict.fromkeys((ETCD_EXIT, *EXITS, "stray-manifest"), "a-component-exits"),
    **dict.fromkeys(overload.CAUSES, "when-the-api-is-overloaded-by-its-own-objects"),
    overload.ETCD_FULL: "etcd-is-full",
    "disk": "a-disk-is-full",
    "leaders": "a-webhook-rejects-all-writes",
    **dict.fromkeys(("dns", "dns-memory", "kube-proxy"), "dns-or-services-are-down"),
    "pods-cut-off": "pods-are-cut-off",
    "unreadable-object": "an-unreadable-object",
    codes.CHECKS_FAILED: "an-update-has-stopped",
}
"""Maps each possible cause to its heading in docs/on-call.md."""


class Causality:
    def __init__(self, machines: Sequence[MachineStatus], issues: Sequence[Issue]) -> None:
        full_disks = (issue for issue in issues if issue.subject == "disk" and IS_FULL in issue.message)
        self._full = {name for issue in full_disks for name in issue.machines}
        self._unhealthy = {machine.name for machine in machines if not machine.healthy}
        serving = {machine.role for machine in machines if machine.healthy} | {str(Role.MEMBER)}
        self.blocking = {machine.name for machine in machines if machine.role not in serving}
        """The control plane nodes if all of them are unhealthy, and likewise the load balancers."""

    def explains(self, cause: Issue, effect: Issue) -> bool:
        if effect.subject in EFFECTS.get(cause.subject, ()):
            return True
        is_local = not set(cause.machines).isdisjoint(effect.machines)
        if is_local and effect.subject in LOCAL_EFFECTS.get(cause.subject, ()):
            return True
        if cause.subject in MACHINE_STATES and effect.subject == API:
            return not self.blocking.isdisjoint(cause.machines)
        if cause.subject in MACHINE_STATES:
            # A warning that a healthy machine reports too has another cause.
            is_local = is_local and self._unhealthy.issuperset(effect.machines)
            return is_local and effect.subject not in INDEPENDENT
        if effect.subject in LOCAL_EFFECTS["disk"] and self._full.issuperset(effect.machines):
            # A full disk is a more certain cause than an overload, and must be cleared first.
            return False
        return cause.subject in STOP_EVERYTHING and effect.subject not in INDEPENDENT


def find(issues: Sequence[Issue], machines: Sequence[MachineStatus]) -> Incident | None:
    """Return None if no issue affects users or makes the cluster unhealthy."""
    symptoms = [issue for subject in (*IMPACTS, *RISKS) for issue in issues if issue.subject == subject]
    if not symptoms:
        return None
    causality = Causality(machines, issues)
    origins = closure(symptoms[:1], issues, lambda effect, cause: causality.explains(cause, effect))
    connected = closure(origins, issues, causality.explains)
    cause, *related = [*sorted(origins, key=rank), *sorted(connected[len(origins) :], key=rank)]
    # The first of the other issues may be the only one on the screen.
    unrelated = [issue for issue in dict.fromkeys((*symptoms, *issues)) if issue not in connected]
    if cause.subject == UNREAD_SOURCE:
        return Incident(cause, UNKNOWN, related, unrelated)
    if causality.blocking and symptoms[0].subject in RISKS:
        return Incident(cause, API_MAY_FAIL, related, unrelated)
    is_down = bool(causality.blocking) or cause.subject != API
    return Incident(cause, describe_impact(symptoms, is_api_down=is_down), related, unrelated)


def closure(start: Iterable[Issue], issues: Sequence[Issue], leads_to: Callable[[Issue, Issue], bool]) -> list[Issue]:
    """Return `start`, followed by all issues that it leads to, also indirectly."""
    found = list(start)
    for known in found:
        found += [issue for issue in dict.fromkeys(issues) if issue not in found and leads_to(known, issue)]
    return found


def rank(issue: Issue) -> int:
    return LIKELY_CAUSES.index(issue.subject) if issue.subject in LIKELY_CAUSES else len(LIKELY_CAUSES)


def describe_impact(symptoms: Sequence[Issue], *, is_api_down: bool) -> str:
    """Return the two worst impacts. While the API is down, the others add nothing."""
    impacts = IMPACTS if is_api_down else {**IMPACTS, API: API_MAY_WORK}
    noticed = list(dict.fromkeys(impacts[issue.subject] for issue in symptoms if issue.subject in impacts))
    if not noticed:
        return RISKS[symptoms[0].subject]
    return API_IS_DOWN if API_IS_DOWN in noticed else " ".join(noticed[:2])
