"""Refuse an update that skips a step of a CA or key rotation. This also guards components and plain `pulumi up`."""

import json
from typing import Final

from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError
from kube_ha.settings.state.records import Saved

SAVED: Final = "rotationSteps"


def to_save(settings: Settings, saved: Saved) -> dict[str, str]:
    """Return the steps of this update, for the next update to compare. Raise SettingsError if a step is skipped."""
    steps = {"authorities": settings.authorities, "keys": settings.keys}
    for name, value in json.loads(saved.get(SAVED, "{}")).items():
        before = AuthoritySettings.model_validate(value)
        if not steps[name].reachable_from(before):
            raise SettingsError(
                f"{NAMESPACE}:{name}: got {steps[name].model_dump_json()}, which skips a rotation step, so old and new"
                f" machines would not trust each other. The cluster is at {before.model_dump_json()}, and the next"
                f" step is {before.next_step.model_dump_json()}"
            )
    return {SAVED: json.dumps({name: step.model_dump() for name, step in steps.items()})}


def changed(settings: Settings, saved: Saved) -> list[str]:
    """Return the rotation settings that differ from those of the last complete update."""
    before = json.loads(saved.get(SAVED, "{}"))
    names = ("authorities", "keys") if saved else ()
    return [name for name in names if getattr(settings, name) != AuthoritySettings.model_validate(before.get(name, {}))]
