"""Which minor version of etcd an `up` gives, and which it cannot give. Pure."""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.components.registry import Management
from kube_ha.releases import ETCD
from kube_ha.settings.kubernetes_version import minor
from kube_ha.settings.stack import Settings

VERSION: Final = "etcd.version"
"""The key under which a stack remembers it."""
FORMER: Final = "3.7"
"""The version that machines had under every program that remembered none."""

Said = Mapping[str, Any]


def kept(settings: Settings, before: Said) -> Settings:
    """The settings, with the etcd that is up where the stack names none: a newer checkout alone upgrades nobody."""
    running = before.get(VERSION, FORMER)
    named = "version" in settings.etcd.model_fields_set
    if not before or settings.control_plane is Management.MANAGED or named or running not in ETCD:
        return settings
    return settings.model_copy(update={"etcd": settings.etcd.model_copy(update={"version": running})})


def out_of_reach(wanted: str, before: Said) -> str | None:
    """Why a stack cannot go from what it has to another version; None where it can.

    etcd goes up and back by one minor version at a time, and back only when its members were told to: agents do that
    (`node/agent/etcd/downgrade`), and those of older programs do not.
    """
    running = before.get(VERSION, FORMER)
    (major, new), (_, old) = minor(wanted), minor(running)
    found = f"{wanted}, and the running stack has {running}"
    if abs(new - old) > 1:
        between = f"{major}.{old + 1 if new > old else old - 1}"
        return f"{found}. It changes by one minor version at a time: take {between} first"
    if new < old and VERSION not in before:
        return (
            f"{found}, on machines of a version that cannot go back. Bring it up with {running} first, and with"
            f" {wanted} when they have all been replaced"
        )
    return None
