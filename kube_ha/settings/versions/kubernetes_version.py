"""Choose the Kubernetes versions of the control plane and the workers, and check that a version change is possible."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from kube_ha import releases
from kube_ha.platforms.registry import Management
from kube_ha.settings.state.records import Saved

if TYPE_CHECKING:
    from kube_ha.settings.stack import Settings

VERSION: Final = "kubernetesVersion"
WORKERS: Final = "workersVersion"
HIGHEST: Final = "highestVersion"
"""Key under which the stack's state saves the control plane's highest Kubernetes version so far.

A downgrade may go at most one minor version below that version.
"""
SKEW: Final = 3
"""Maximum number of minor versions that a kubelet may be older than an API server."""
CHECKS: Final = "KUBE_HA_UPGRADE_CHECKS"
SKIP_CHECKS_HINT: Final = f"run `pulumi up` or `kube-ha up` with the environment variable {CHECKS}=no"

SavedSettings = Saved


@dataclass(frozen=True)
class Versions:
    control_plane: str
    workers: str


def keep_running_version(settings: Settings, before: SavedSettings) -> Settings:
    """Return the settings with `kubernetesVersion` defaulting to the minor version that the cluster already runs.

    This prevents a newer kube-ha from upgrading Kubernetes implicitly.
    """
    running = before.get(VERSION)
    if not running or settings.control_plane is Management.MANAGED or "kubernetes_version" in settings.model_fields_set:
        return settings
    return settings.model_copy(update={"kubernetes_version": releases.default_version(running)})


def configured_version(settings: Settings) -> str:
    """Return the Kubernetes version in the settings, or an empty string if the cloud chooses it."""
    managed = settings.control_plane is Management.MANAGED
    return (settings.managed_version or "") if managed else settings.kubernetes_version


def requested_change(settings: Settings, before: SavedSettings) -> str | None:
    """Return the Kubernetes version to which the settings upgrade or downgrade a running cluster.

    Return None if there is no such change. A new stack never has one, and neither has a stack without a configured
    version.
    """
    if VERSION not in before or "kubernetes_version" not in settings.model_fields_set:
        return None
    target = configured_version(settings)
    return None if target == before[VERSION] == before.get(WORKERS, target) else target


def versions_to_deploy(settings: Settings, before: SavedSettings) -> Versions:
    """Return the Kubernetes versions of the control plane and of the workers for this update.

    A kubelet must not be newer than an API server, so an upgrade changes the control plane first, and a downgrade the
    workers. An update that waits for its machines keeps that order itself. Otherwise each half needs its own update.
    """
    target = settings.kubernetes_version
    running = before.get(VERSION) or target
    if not settings.wait_for_machines and supported_patch(running):
        if settings.workers and minor(target) < minor(before.get(WORKERS) or running):
            return Versions(control_plane=running, workers=target)
        if minor(target) > minor(running):
            return Versions(control_plane=target, workers=running)
    return Versions(control_plane=target, workers=target)


def versions_to_save(versions: Versions, before: SavedSettings) -> dict[str, str]:
    highest = max(
        versions.control_plane, before.get(HIGHEST) or before.get(VERSION) or versions.control_plane, key=minor
    )
    return {VERSION: versions.control_plane, WORKERS: versions.workers, HIGHEST: highest}


def version_change_error(target: str, before: SavedSettings, *, managed: bool) -> str | None:
    """Return the reason why the stack cannot change to the target version, or None if it can.

    Only adjacent minor versions are compatible. An API server stores objects in a format that the previous minor
    version can read (`--min-compatibility-version`), so a control plane can be downgraded by only one minor version.
    """
    running = before[VERSION]
    (major, new), (_, old), (_, highest) = map(minor, (target, running, before.get(HIGHEST) or running))
    if new in (old, old + 1) or (not managed and new == old - 1 == highest - 1):
        return None
    mismatch = f"{target}, but the running stack has {running}"
    if new > old:
        return f"{mismatch}. Kubernetes upgrades by one minor version at a time: upgrade to {major}.{old + 1} first"
    if managed:
        return f"{mismatch}. A managed control plane cannot be downgraded: keep {major}.{old}"
    return (
        f"{mismatch}. Kubernetes versions before {major}.{highest - 1} cannot read the objects that"
        f" {major}.{highest} stored in etcd. To use an older version, create another stack and restore a"
        " snapshot from before the upgrade (docs/snapshots.md)"
    )


def minor(version: str) -> tuple[int, int]:
    """Return the major and minor numbers: (1, 37) for both 1.37.2 and 1.37."""
    major, number = version.split(".")[:2]
    return int(major), int(number)


def supported_patch(running: str) -> str | None:
    """Return the Kubernetes version `running`, or None if kube-ha no longer supports its minor version."""
    return running if releases.has_supported_minor(running) else None
