"""Which settings apply to which platform. Each field declares its platforms (`settings/traits.py`)."""

from collections.abc import Iterator

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.fields import SettingFields
from kube_ha.settings.group import Group
from kube_ha.settings.rules import tagging
from kube_ha.settings.traits import limits_of


def describe_platform(cloud: Cloud, management: Management) -> str:
    if cloud is Cloud.HOSTS:
        return "a stack on your own hosts"
    if cloud is Cloud.LOCAL:
        return "a local stack"
    if management is Management.MANAGED:
        return f"a managed control plane on {cloud}"
    return "a self-managed control plane" if cloud in tagging.TAGGING else f"a stack on {cloud}"


def not_applicable(cloud: Cloud, management: Management) -> tuple[str, tuple[str, ...]]:
    """Return a description of the platform, and the names of the top-level settings that it does not support."""
    names = (
        name
        for name, field in SettingFields.model_fields.items()
        if not all(limit.allow(cloud, management) for limit in limits_of(field))
    )
    return describe_platform(cloud, management), tuple(names)


def inapplicable_paths(group: Group, cloud: Cloud, management: Management) -> Iterator[str]:
    """Yield the name of each setting in `group` that has a value, although it does not apply to the platform."""
    for name, field in type(group).model_fields.items():
        if name not in group.model_fields_set or (value := getattr(group, name)) is None:
            continue
        if broken := [limit for limit in limits_of(field) if not limit.allow(cloud, management)]:
            is_empty = isinstance(value, Group) and not value.model_fields_set
            if not is_empty and not all(limit.has_own_error for limit in broken):
                yield str(field.alias)
            continue
        items = {f"[{index}]": item for index, item in enumerate(value)} if isinstance(value, tuple) else {"": value}
        for index, item in items.items():
            if isinstance(item, Group):
                yield from (f"{field.alias}{index}.{path}" for path in inapplicable_paths(item, cloud, management))
