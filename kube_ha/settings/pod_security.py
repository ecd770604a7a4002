"""The setting `podSecurity`, and its changes on a running cluster."""

import re
from enum import StrEnum
from typing import Any, Final, Self

from pydantic import ValidationInfo, field_validator, model_validator

from kube_ha.node.base.machine import PodSecurity
from kube_ha.settings.components import DNS_LABEL, DNS_NAME
from kube_ha.settings.group import Group
from kube_ha.settings.state.records import Saved

CURRENT: Final = "podSecurity"
"""Key of the last update's level and exemptions in the saved settings."""
FIRST: Final = "firstPodSecurity"
"""Key of the first update's level and exemptions. They are in the user data, so a change would replace machines."""
FIRST_BYTES: Final = 500
"""Room in the user data. Longer lists of exemptions are applied like any other setting, after the first boot."""


class Level(StrEnum):
    """The Pod Security Standards, from the most to the least permissive."""

    PRIVILEGED = "privileged"
    BASELINE = "baseline"
    RESTRICTED = "restricted"


class PodSecuritySettings(Group):
    """Default Pod Security level of all namespaces. A namespace's own label takes precedence."""

    level: Level = Level.PRIVILEGED
    """Pod Security Standard to enforce. `baseline` keeps pods out of their nodes, and so away from the cluster's keys.
    `restricted` also requires a user other than root. `privileged` allows every pod.
    """
    exempt_namespaces: tuple[str, ...] = ()
    """Namespaces in which every pod is allowed, besides kube-system."""
    exempt_runtime_classes: tuple[str, ...] = ()
    """RuntimeClasses whose pods are always allowed."""
    exempt_users: tuple[str, ...] = ()
    """Users who may create any pod. This does not cover the pods of their Deployments, which a controller creates."""

    @model_validator(mode="before")
    @classmethod
    def accept_level_alone(cls, value: Any) -> Any:
        return {"level": value} if isinstance(value, str) else value

    @field_validator("exempt_namespaces", "exempt_runtime_classes", "exempt_users")
    @classmethod
    def validate_names(cls, names: tuple[str, ...], info: ValidationInfo) -> tuple[str, ...]:
        patterns = {"exempt_namespaces": DNS_LABEL, "exempt_runtime_classes": DNS_NAME, "exempt_users": r"[^*]+"}
        if invalid := [name for name in names if not re.fullmatch(patterns[str(info.field_name)], name)]:
            raise ValueError(f"{invalid[0]!r} is not a valid name. List each name exactly, without wildcards")
        return names

    @model_validator(mode="after")
    def require_level_for_exemptions(self) -> Self:
        if "level" not in self.model_fields_set and self.model_fields_set:
            raise ValueError("exemptions have no effect without a level. Add `level: baseline`")
        return self

    @property
    def enforced(self) -> PodSecurity | None:
        """The level and its exemptions, or None if every pod is allowed."""
        if self.level is Level.PRIVILEGED:
            return None
        return PodSecurity(
            level=self.level.value,
            namespaces=self.exempt_namespaces,
            runtime_classes=self.exempt_runtime_classes,
            users=self.exempt_users,
        )


def first(settings: PodSecuritySettings, saved: Saved) -> PodSecurity | None:
    """Return the level with which the cluster's machines boot."""
    if saved:
        return _parse(saved.get(FIRST))
    return settings.enforced if len(settings.model_dump_json()) <= FIRST_BYTES else None


def to_save(settings: PodSecuritySettings, saved: Saved) -> dict[str, str]:
    values = {CURRENT: settings.enforced, FIRST: first(settings, saved)}
    return {key: value.model_dump_json(exclude_defaults=True) for key, value in values.items() if value}


def is_stricter(settings: PodSecuritySettings, saved: Saved) -> bool:
    """Return whether a running cluster would refuse workloads that it accepts now."""
    new, old = settings.enforced, _parse(saved.get(CURRENT))
    if not saved or new is None:
        return False
    return (
        old is None
        or list(Level).index(Level(new.level)) > list(Level).index(Level(old.level))
        or not (set(old.namespaces) <= set(new.namespaces) and set(old.runtime_classes) <= set(new.runtime_classes))
    )


def _parse(text: str | None) -> PodSecurity | None:
    return None if text is None else PodSecurity.model_validate_json(text)
