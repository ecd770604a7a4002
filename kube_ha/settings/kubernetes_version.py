"""Which version of Kubernetes control plane nodes and workers get from an `up`, and which they cannot get. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha import releases
from kube_ha.components.registry import Cloud, Management
from kube_ha.settings.stack import Settings

VERSION: Final = "kubernetesVersion"
WORKERS: Final = "workersVersion"
HIGHEST: Final = "highestVersion"
"""The remembered versions: of the control plane, of the groups of workers, and the newest so far."""
SKEW: Final = 3
"""Minor versions that a kubelet may be older than an API server."""
CHECKS: Final = "KUBE_HA_UPGRADE_CHECKS"
UNCHECKED: Final = f"set {CHECKS}=no in the environment of `up`"

Said = Mapping[str, Any]


@dataclass(frozen=True)
class Versions:
    """The versions of one `up`."""

    control_plane: str
    workers: str


def kept(settings: Settings, before: Said) -> Settings:
    """The settings, with the minor version of Kubernetes that is up where the stack names none: a newer checkout alone
    upgrades nobody.
    """
    running = before.get(VERSION)
    if not running or settings.control_plane is Management.MANAGED or "kubernetes_version" in settings.model_fields_set:
        return settings
    return settings.model_copy(update={"kubernetes_version": releases.following(running)})


def named(settings: Settings) -> str:
    """The version of these settings; empty where the cloud chooses."""
    managed = settings.control_plane is Management.MANAGED
    return (settings.managed_version or "") if managed else settings.kubernetes_version


def asked_for(settings: Settings, before: Said) -> str | None:
    """The version that the stack's file names, where the running stack, or its workers, have another."""
    if VERSION not in before or "kubernetes_version" not in settings.model_fields_set:
        return None
    wanted = named(settings)
    return None if wanted == before[VERSION] == before.get(WORKERS, wanted) else wanted


def given(settings: Settings, before: Said) -> Versions:
    """The versions of an `up`. No kubelet may be newer than an API server: up by a minor version the control plane goes
    first, back the workers do, and the others follow when the stack is brought up again.

    On this machine one `up` takes both up: its cloud replaces workers after control plane nodes.
    """
    wanted = settings.kubernetes_version
    running = before.get(VERSION) or wanted
    staying = same(running)
    if staying and settings.workers and minor(wanted) < minor(before.get(WORKERS) or running):
        return Versions(control_plane=staying, workers=wanted)
    if staying and settings.cloud is not Cloud.LOCAL and minor(wanted) > minor(running):
        return Versions(control_plane=wanted, workers=staying)
    return Versions(control_plane=wanted, workers=wanted)


def remembered(now: Versions, before: Said) -> dict[str, str]:
    """The versions that a stack keeps of an `up`."""
    highest = max(now.control_plane, before.get(HIGHEST) or before.get(VERSION) or now.control_plane, key=minor)
    return {VERSION: now.control_plane, WORKERS: now.workers, HIGHEST: highest}


def out_of_reach(wanted: str, before: Said, *, managed: bool) -> str | None:
    """Why a stack cannot go from what it has to another version; None where it can.

    Only neighbours understand each other. An API server stores objects as the minor version before it reads them too
    (`--min-compatibility-version`), so a control plane can go back by one, and not further.
    """
    running = before[VERSION]
    (major, new), (_, old), (_, highest) = map(minor, (wanted, running, before.get(HIGHEST) or running))
    if new in (old, old + 1) or (not managed and new == old - 1 == highest - 1):
        return None
    found = f"{wanted}, and the running stack has {running}"
    if new > old:
        return f"{found}. It goes up by one minor version at a time: take {major}.{old + 1} first"
    if managed:
        return f"{found}. A managed control plane does not go back: stay with {major}.{old}"
    return (
        f"{found}. {major}.{highest} stored objects that {major}.{highest - 1} reads, and no older version: for one,"
        " create another stack and restore a snapshot into it that was taken before the upgrade (docs/snapshots.md)"
    )


def minor(version: str) -> tuple[int, int]:
    """(1, 37) of 1.37.2, and of 1.37."""
    major, number = version.split(".")[:2]
    return int(major), int(number)


def same(running: str) -> str | None:
    """The version for a machine that stays at its minor one: its own, else the newest fix. None where there is
    none any more."""
    known = [one.kubernetes for one in releases.RELEASES if minor(one.kubernetes) == minor(running)]
    return running if running in known else next(iter(known), None)
