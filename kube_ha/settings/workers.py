"""Groups of workers: the machines on which a cluster's applications run. The same words on every cloud."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final, Self

from pydantic import Field, field_validator, model_validator

from kube_ha.components.registry import Cloud
from kube_ha.control_plane.managed import NODE_TYPES
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.settings.group import Group

NAME: Final = r"^[a-z][a-z0-9]{0,11}$"
"""A name that all clouds accept: AKS has the narrowest rule for the name of a node pool."""
LARGEST: Final = 1000
"""Of a group: what AKS and GKE take for a node pool."""
LOCAL_WORKERS: Final = 100
"""Of all groups of a local stack: what a zone has addresses for."""

SEGMENT: Final = r"[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?"
PART: Final = r"[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
LABEL: Final = re.compile(rf"(?:(?=[^/]{{1,253}}/)(?P<domain>{PART}(?:\.{PART})*)/)?{SEGMENT}")
VALUE: Final = re.compile(rf"(?:{SEGMENT})?")
TAINT: Final = re.compile(r"(?P<key>[^=:]+)(?:=(?P<value>[^=:]*))?:(?P<effect>[^=:]+)")
EFFECTS: Final = ("NoSchedule", "PreferNoSchedule", "NoExecute")
RESERVED: Final = ("kubernetes.io", "k8s.io")
"""Domains of labels that a kubelet may not give its own Node (the API server's NodeRestriction)."""
ALLOWED: Final = ("node.kubernetes.io", "kubelet.kubernetes.io")
"""But for these."""


class WorkerGroup(Group):
    """A group of identical worker machines."""

    name: str = Field(pattern=NAME)
    """Name of the group: up to 12 lower-case letters and digits."""
    types: tuple[str, ...] = ()
    """Machine types, the preferred one first. Only AWS accepts several. Default: the scenario's."""
    count: int | None = Field(default=None, ge=0, le=LARGEST)
    """Number of machines. Default: one in each of the group's zones."""
    min: int | None = Field(default=None, ge=0, le=LARGEST)
    """Smallest size, for an autoscaler. Set it with `max`, instead of `count`."""
    max: int | None = Field(default=None, ge=1, le=LARGEST)
    """Largest size, for an autoscaler."""
    zones: tuple[str, ...] = ()
    """Zones of the group. Default: all of the cluster's zones."""
    spot: bool = False
    """Use cheaper machines that the cloud may take back at any time."""
    labels: Mapping[str, str] = Field(default_factory=dict)
    """Labels of the group's nodes."""
    taints: tuple[str, ...] = ()
    """Taints of the group's nodes, such as dedicated=batch:NoSchedule."""

    @field_validator("types", "zones")
    @classmethod
    def each_is_there_once(cls, names: tuple[str, ...]) -> tuple[str, ...]:
        """A zone would count twice towards the group's size."""
        _once(names)
        return names

    @field_validator("labels")
    @classmethod
    def a_node_takes_the_labels(cls, labels: Mapping[str, str]) -> Mapping[str, str]:
        """A kubelet with a label that the API server refuses never registers its Node."""
        for key, value in labels.items():
            found = LABEL.fullmatch(key)
            if found is None:
                raise ValueError(f"{key!r} is no key of a label; expected one such as team or example.com/team")
            if key == GROUP_LABEL:
                raise ValueError(f"{key!r} is the group's name, which every worker has as a label; remove it")
            domain = found["domain"] or ""
            if _within(domain, RESERVED) and not _within(domain, ALLOWED):
                raise ValueError(f"{key!r}: Kubernetes keeps {domain} for itself; accepted: {', '.join(ALLOWED)}")
            if not VALUE.fullmatch(value):
                raise ValueError(f"{key}: {value!r} is no value of a label: up to 63 letters, digits, '-', '_' and '.'")
        return labels

    @field_validator("taints")
    @classmethod
    def kubernetes_knows_the_taints(cls, taints: tuple[str, ...]) -> tuple[str, ...]:
        """A typo here would let every pod onto machines that are kept for some."""
        for taint in taints:
            found = TAINT.fullmatch(taint)
            if not found or not LABEL.fullmatch(found["key"]) or not VALUE.fullmatch(found["value"] or ""):
                raise ValueError(f"{taint!r} is no taint; expected one such as dedicated=batch:NoSchedule")
            if found["effect"] not in EFFECTS:
                raise ValueError(f"{taint!r}: no effect {found['effect']!r}; accepted: {', '.join(EFFECTS)}")
        # The API server refuses a Node with two of the same key and effect.
        _once([re.sub(r"=[^:]*", "", taint) for taint in taints])
        return taints

    @model_validator(mode="after")
    def the_size_is_one_number_or_a_range(self) -> Self:
        """Both would be a question, not an answer."""
        if (self.min is None) is not (self.max is None):
            raise ValueError("min and max: set both, or count")
        if self.min is not None and self.max is not None:
            if self.count is not None:
                raise ValueError("count: min and max say it already; remove one of them")
            if self.min > self.max:
                raise ValueError(f"min {self.min} is above max {self.max}")
        return self

    def sizes(self, zones: int) -> tuple[int, int]:
        """Fewest and most machines, where the group has so many zones."""
        if self.min is not None and self.max is not None:
            return self.min, self.max
        count = zones if self.count is None else self.count
        return count, count


def refusal(group: WorkerGroup, others: Sequence[WorkerGroup], cloud: Cloud, zones: Sequence[str]) -> str | None:
    """Why a stack of these zones cannot have a group beside `others`; None where it can."""
    if group.name in {other.name for other in others}:
        return f"name: {group.name!r} is there more than once; give each group its own"
    if strange := [zone for zone in group.zones if zone not in zones]:
        return f"zones: the stack has no {', '.join(strange)}; accepted: {', '.join(zones)}"
    if cloud is Cloud.LOCAL:
        return local_refusal(group, others, zones)
    return types_refusal(group, cloud)


def types_refusal(group: WorkerGroup, cloud: Cloud) -> str | None:
    """Return why a cloud does not accept a group's machine types, or None."""
    if cloud not in NODE_TYPES:
        return f"types: does not apply to cloud {cloud}; remove it" if group.types else None
    valid, such_as = NODE_TYPES[cloud]
    if wrong := [name for name in group.types if not valid.fullmatch(name)]:
        return f"types: got {wrong[0]!r}; expected a type of cloud {cloud}, such as {such_as}"
    if len(group.types) > 1 and cloud is not Cloud.AWS:
        return f"types: got {len(group.types)}; a group of cloud {cloud} has machines of one type"
    return None


def local_refusal(group: WorkerGroup, others: Sequence[WorkerGroup], zones: Sequence[str]) -> str | None:
    """The same, of a stack on this machine."""
    foreign = [name for name in ("types", "min", "max", "spot") if name in group.model_fields_set]
    if foreign:
        return f"{foreign[0]}: does not apply to cloud local; remove it"
    total = sum(one.sizes(len(one.zones or zones))[1] for one in (*others, group))
    return f"count: {total} workers in all; a local stack has up to {LOCAL_WORKERS}" if total > LOCAL_WORKERS else None


def _once(names: Sequence[str]) -> None:
    if twice := [name for name, times in Counter(names).items() if times > 1]:
        raise ValueError(f"{twice[0]} is there more than once; name each once")


def _within(domain: str, domains: tuple[str, ...]) -> bool:
    return any(domain == one or domain.endswith(f".{one}") for one in domains)
