"""Annotations with which a setting's field declares its platforms, the effect of a change, and its secrecy.

    masters: Annotated[int | None, SELF_MANAGED, change(ROLL + REFUSED)] = None

A setting inside a group has the group's platforms and effect, unless it declares its own effect or fewer platforms.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto
from typing import Final, NamedTuple, get_args, get_origin

from pydantic.fields import FieldInfo

from kube_ha.platforms.registry import CLOUDS, Cloud, Management
from kube_ha.settings.group import Group

LOCAL, AWS, HOSTS, EKS, AKS, GKE = "local", "aws", "hosts", "EKS", "AKS", "GKE"
"""Names of the platforms. `AWS` is the self-managed one."""
SERVICES: Final = {Cloud.AWS: EKS, Cloud.AZURE: AKS, Cloud.GCP: GKE}
TAGGED: Final = "tagged"
"""Stands for every platform whose cloud has tags."""


def platform_name(cloud: Cloud, management: Management) -> str:
    return SERVICES.get(cloud, f"managed {cloud}") if management is Management.MANAGED else str(cloud)


@dataclass(frozen=True)
class Platforms:
    """A limit on the platforms to which a setting applies. A field can have several."""

    names: tuple[str, ...]
    """Names of platforms, values of `Management`, or `TAGGED`."""
    are_excluded: bool = False
    has_own_error: bool = False
    """Whether a validator refuses the setting on other platforms, because it has better advice or allows a value."""

    def allow(self, cloud: Cloud, management: Management) -> bool:
        own = {platform_name(cloud, management), management, *([TAGGED] if CLOUDS[cloud].tagging else [])}
        return own.isdisjoint(self.names) is self.are_excluded


def only(*names: str, has_own_error: bool = False) -> Platforms:
    return Platforms(names, has_own_error=has_own_error)


def not_on(*names: str, has_own_error: bool = False) -> Platforms:
    return Platforms(names, are_excluded=True, has_own_error=has_own_error)


SELF_MANAGED: Final = only(Management.SELF_MANAGED)
MANAGED: Final = only(Management.MANAGED)


class Effect(StrEnum):
    IN_PLACE = "in place"
    ROLL = "replaces machines one at a time"
    NEW_POOL = "replaces the group of machines"
    REFUSED = "refused"


IN_PLACE, ROLL, NEW_POOL, REFUSED = ((effect,) for effect in Effect)
Effects = tuple[Effect, ...]


@dataclass(frozen=True)
class Rule:
    """The effects of a change. There are several if the effect depends on the values or on the scenario."""

    effects: Effects
    by_platform: Mapping[str, Effects] = field(default_factory=dict, hash=False)
    note: str = ""

    def on(self, platform: str) -> Effects:
        return self.by_platform.get(platform, self.effects)


def change(effects: Effects, note: str = "", **by_platform: Effects) -> Rule:
    return Rule(effects, by_platform, note)


class Secrecy(Enum):
    SECRET = auto()
    """The value may be a Pulumi secret."""
    LOGIN = auto()
    """A stack file must encrypt the value."""


class Declared(NamedTuple):
    """A setting or a group of settings, with the traits that it inherits."""

    path: str
    """Name in a stack file, such as `workers[N].labels`."""
    owner: type[Group]
    name: str
    is_group: bool
    limits: tuple[Platforms, ...]
    rule: Rule | None

    @property
    def field(self) -> FieldInfo:
        return self.owner.model_fields[self.name]

    @property
    def secrecy(self) -> Secrecy | None:
        return next((trait for trait in self.field.metadata if isinstance(trait, Secrecy)), None)

    def applies_to(self, cloud: Cloud, management: Management) -> bool:
        return all(limit.allow(cloud, management) for limit in self.limits)


def limits_of(info: FieldInfo) -> tuple[Platforms, ...]:
    return tuple(trait for trait in info.metadata if isinstance(trait, Platforms))


def declared(group: type[Group], parent: Declared | None = None) -> Iterator[Declared]:
    """Yield each setting of a group, followed by the settings inside it."""
    prefix = "" if parent is None else parent.path + ("[N]." if get_origin(parent.field.annotation) is tuple else ".")
    for name, info in group.model_fields.items():
        hints = (info.annotation, *get_args(info.annotation))
        nested = next((hint for hint in hints if isinstance(hint, type) and issubclass(hint, Group)), None)
        rule = next((trait for trait in info.metadata if isinstance(trait, Rule)), parent.rule if parent else None)
        limits = (*(parent.limits if parent else ()), *limits_of(info))
        yield (setting := Declared(f"{prefix}{info.alias}", group, name, nested is not None, limits, rule))
        if nested:
            yield from declared(nested, setting)
