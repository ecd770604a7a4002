"""Checks that an upgrade's target version exists, and accepts the user's flags, feature gates and kubelet fields."""

from contextlib import chdir

from kube_ha.cli.base import configuration
from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.upgrades import upgrade_versions
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.control_plane.configuration import build
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.stack import Settings, SettingsError


def check(engine: Engine, desired: DesiredVersions, target: str) -> None:
    """Raise RefusedError if the Pulumi program would refuse the settings with Kubernetes `target`."""
    settings = configuration.load_settings(engine)
    is_component = isinstance(engine, ComponentEngine)
    with chdir(engine.repository):
        lines = errors(settings, desired, target)
        if lines and is_component:
            # A component's settings come from its last update. Files that they name may have moved since then.
            unrelated = errors(settings, desired, desired.control_plane)
            lines = [line for line in lines if line not in unrelated]
    if lines:
        deploy = f"{'pulumi' if is_component else 'kube-ha'} up --stack {engine.stack}"
        summary = (
            f"stack {engine.stack} was not changed, because these settings prevent a change to Kubernetes {target}:"
        )
        advice = f"Correct the settings, deploy them with `{deploy}`, and then run this command again"
        raise RefusedError("\n".join((summary, *lines, advice)))
    upgrade_versions.require_published(settings.model_copy(update={"kubernetes_version": target}), desired.saved)


def errors(settings: Settings, desired: DesiredVersions, version: str) -> list[str]:
    settings = settings.model_copy(update={"kubernetes_version": version})
    try:
        build.reject_change_during_upgrade(settings, build.build(settings), desired.saved)
    except SettingsError as error:
        return str(error).splitlines()
    return []
