"""Connect the checks and the follow-up work of a rotation to the program."""

from collections.abc import Callable
from typing import TYPE_CHECKING

import pulumi

from kube_ha.components.running_cluster import reported
from kube_ha.control_plane import downloads
from kube_ha.operations.steps import Step
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import Settings
from kube_ha.settings.state import rotation_steps
from kube_ha.settings.state.records import Saved

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster


def guard_rotation(name: str, settings: Settings, saved: Saved, cluster: Callable[[], Cluster]) -> list[Step]:
    """Raise RunError if the update takes an unsafe rotation step. Return the steps that must follow the update."""
    changed = rotation_steps.changed(settings, saved)
    if not changed and settings.authorities == settings.keys == AuthoritySettings():
        return []
    from kube_ha.operations.keys import rotation  # noqa: PLC0415 - most previews do not need it

    if changed and not downloads.is_mocked():
        with reported(name):
            rotation.guard(cluster(), is_preview=pulumi.runtime.is_dry_run())
    return list(rotation.follow_ups(settings))
