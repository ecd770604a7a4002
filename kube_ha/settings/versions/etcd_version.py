"""Choose the etcd minor version for an update, and check that the version change is possible."""

from typing import Final

from kube_ha.platforms.registry import Management
from kube_ha.releases import ETCD
from kube_ha.settings.stack import Settings
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions.kubernetes_version import minor

VERSION: Final = "etcd.version"
"""Key under which each update saves the etcd version in the stack's state."""
LEGACY_VERSION: Final = "3.7"
"""etcd version to assume if the stack's state does not record one. Older kube-ha releases did not record it."""

SavedSettings = Saved


def keep_running_version(settings: Settings, before: SavedSettings) -> Settings:
    """Return the settings with `etcd.version` defaulting to the version that the cluster already runs.

    This prevents a newer kube-ha from upgrading etcd implicitly.
    """
    running = before.get(VERSION, LEGACY_VERSION)
    is_set = "version" in settings.etcd.model_fields_set
    if not before or settings.control_plane is Management.MANAGED or is_set or running not in ETCD:
        return settings
    return settings.model_copy(update={"etcd": settings.etcd.model_copy(update={"version": running})})


def version_change_error(target: str, before: SavedSettings) -> str | None:
    """Return the reason why etcd cannot change to the target version, or None if it can.

    etcd upgrades and downgrades by one minor version at a time. A downgrade must be enabled on the members first. The
    agents do that (`node/agent/etcd/downgrade`), but agents of older kube-ha releases do not.
    """
    running = before.get(VERSION, LEGACY_VERSION)
    (major, new), (_, old) = minor(target), minor(running)
    mismatch = f"{target}, but the running stack has {running}"
    if abs(new - old) > 1:
        intermediate = f"{major}.{old + 1 if new > old else old - 1}"
        return f"{mismatch}. etcd changes by one minor version at a time: deploy {intermediate} first"
    if new < old and VERSION not in before:
        return (
            f"{mismatch}. The stack's machines run an older kube-ha that cannot downgrade etcd. Deploy with"
            f" {running} first, then with {target} after all machines are replaced"
        )
    return None
