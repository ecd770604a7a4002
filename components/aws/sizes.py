"""How large the machines of a control plane on AWS are, and their disks. Pure."""

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from kube_ha.control_plane.scenarios import Scenario
from kube_ha.node.boot.machine import Role

DEFAULTS: Final[Mapping[str, Mapping[tuple[Scenario, Role], tuple[str, ...]]]] = {
    "amd64": {
        (Scenario.DEVELOPMENT, Role.MASTER): ("t3a.medium", "t3.medium"),
        (Scenario.PRODUCTION, Role.MASTER): ("m7a.large", "m7i.large", "m6a.large", "m6i.large", "m5.large"),
        (Scenario.CRITICAL, Role.MASTER): ("m7a.large", "m7i.large", "m6a.large", "m6i.large", "m5.large"),
        (Scenario.CRITICAL, Role.MEMBER): ("m7a.medium", "m7i.large", "m6a.large", "m6i.large", "m5.large"),
    },
    "arm64": {
        (Scenario.DEVELOPMENT, Role.MASTER): ("t4g.medium",),
        (Scenario.PRODUCTION, Role.MASTER): ("m7g.large", "m6g.large"),
        (Scenario.CRITICAL, Role.MASTER): ("m7g.large", "m6g.large"),
        (Scenario.CRITICAL, Role.MEMBER): ("m7g.medium", "m6g.medium"),
    },
}
"""Best first: the first that all zones of the stack have. Burstable only in development: an etcd without CPU credits
loses its leader."""

WORKERS: Final[Mapping[str, Mapping[Scenario, tuple[str, ...]]]] = {
    "amd64": {
        Scenario.DEVELOPMENT: ("t3a.large", "t3.large"),
        Scenario.PRODUCTION: ("m7a.large", "m7i.large", "m6a.large", "m6i.large", "m5.large"),
        Scenario.CRITICAL: ("m7a.large", "m7i.large", "m6a.large", "m6i.large", "m5.large"),
    },
    "arm64": {
        Scenario.DEVELOPMENT: ("t4g.large",),
        Scenario.PRODUCTION: ("m7g.large", "m6g.large"),
        Scenario.CRITICAL: ("m7g.large", "m6g.large"),
    },
}
"""Of workers: two processors and 8 GiB, of which the system takes one. A group has them all and begins with the first:
where AWS is out of one, the next is as good. An autoscaler takes machines of a group for alike."""

LEAST_MIB: Final = {Role.MASTER: 4096, Role.MEMBER: 2048}
"""An idle stacked master uses 0.9 GiB (docs/measurements.md) and needs room for watches; etcd maps its 8 GiB quota and
keeps what is used of it in the page cache."""

LEAST_NODE_MIB: Final = 4096
"""Of which the kubelet reserves one, and the add-ons use one."""

LEAST_WORKER_MIB: Final = 2048
"""Of which the system takes half."""

ROOT_DEVICE: Final = "/dev/xvda"
"""The disk that launch templates size and encrypt."""
ROOT_GIB: Final = {Role.MASTER: 30, Role.MEMBER: 20}
"""Debian's own image has 8. A master has beside it images of containers, packed and unpacked, an audit log of at most
1.1 GB (kube_ha/node/kubernetes/audit.py) and logs of pods; a member a snapshot or two on their way."""
WORKER_GIB: Final = 50
"""Images of a few dozen pods, packed and unpacked, as on a node of EKS."""
VOLUME_GIB: Final = 20
"""etcd's quota of 8 GiB, and what defragmentation and a restore need beside it."""
VOLUME_IOPS: Final = 3000
"""gp3's IOPS without extra cost; etcd's own advice for a busy cluster is 500 sequential."""


def best(names: Sequence[str], zones: Collection[str], offers: Mapping[str, Collection[str]]) -> str | None:
    """The first type that all zones have; `offers` says which zones have a type."""
    return next((name for name in names if set(offers[name]) >= set(zones)), None)


def lacking(names: Sequence[str], zones: Collection[str], offers: Mapping[str, Collection[str]]) -> list[str]:
    """Zones that have none of these types: a group of workers has machines of several."""
    return [zone for zone in zones if not any(zone in offers[name] for name in names)]


def missing(names: Sequence[str], zones: Collection[str], offers: Mapping[str, Collection[str]]) -> str:
    """The message if none of them is offered."""
    lacking = ", ".join(zone for zone in zones if zone not in offers[names[0]])
    return f"{lacking} has no {' and no '.join(names)}"
