"""Find harmful values among the user's flags and kubelet fields, in a control plane's `configuration` input.

kube_ha/control_plane/configuration/build.py creates this input.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.policy import declared
from kube_ha.policy.properties import Properties, UndecidedError
from kube_ha.policy.resources import Resource
from kube_ha.settings.component_tables import scalars
from kube_ha.settings.keys import NAMESPACE

INPUT: Final = "configuration"
API_SERVER: Final = ("apiServer",)
CONTROLLER_MANAGER: Final = ("controllerManager",)
ELECTED: Final = (*CONTROLLER_MANAGER, "scheduler")
ETCD: Final = ("etcd",)
KUBELET: Final = ("kubelet",)


@dataclass(frozen=True)
class Values:
    """The flags or fields that the user set for one component. Getters raise UndecidedError for an unknown value."""

    control_plane: Resource
    properties: Properties
    setting: str

    @classmethod
    def of(cls, control_plane: Resource, component: str) -> Values:
        setting = component if component in KUBELET else f"{component}.extraArgs"
        return cls(control_plane, control_plane.properties.group(f"{INPUT}.{component}"), setting)

    @property
    def has_several_nodes(self) -> bool:
        return len(declared.masters(self.control_plane)) > 1

    def text(self, name: str) -> str | None:
        """Return a value as it is written on a command line, or None if it is not set."""
        value = self.properties.any(name)
        if isinstance(value, list):
            value = ",".join(self.properties.texts(name))
        if scalars.is_placeholder(value):
            raise UndecidedError(f"{NAMESPACE}:{self.setting}.{name}")
        return scalars.text(value) if isinstance(value, str | int | float) else None


@dataclass(frozen=True)
class Hazard:
    components: Sequence[str]
    name: str
    """Name of a flag, or dotted path of a kubelet field."""
    test: Callable[[str, Values], bool | list[str]]
    """Function that returns whether a value is harmful. It may instead return names for `{}` in the texts."""
    consequence: str
    fix: str = "Remove the setting"


def equals(*harmful: str) -> Callable[[str, Values], bool]:
    return lambda value, _: value in harmful


def includes(*harmful: str) -> Callable[[str, Values], list[str]]:
    return lambda value, _: [item for item in harmful if item in value.split(",")]


def seconds(duration: str) -> float:
    return scalars.nanoseconds(duration) / 1e9


def findings(control_plane: Resource, hazards: Sequence[Hazard], allowed: Sequence[str]) -> Iterator[str]:
    """Yield a message for each harmful value, except for the settings in `allowed`.

    Raises:
        UndecidedError: A value is unknown. All known values were checked first.
    """
    exempt = {setting.removeprefix(f"{NAMESPACE}:") for setting in allowed}
    undecided = None
    for hazard in hazards:
        for values in _values(control_plane, hazard.components):
            try:
                if f"{values.setting}.{hazard.name}" not in exempt:
                    yield from _check(hazard, values)
            except UndecidedError as error:
                undecided = error
            except ValueError:
                continue  # The program itself refuses a malformed number or duration.
    if undecided:
        raise undecided


def _values(control_plane: Resource, components: Sequence[str]) -> Iterator[Values]:
    yield from (Values.of(control_plane, component) for component in components)
    if components == KUBELET:
        groups = control_plane.properties.group(f"{INPUT}.workerKubelets")
        yield from (Values(control_plane, groups.group(name), f"workers[{name}].kubelet") for name in groups.values)


def _check(hazard: Hazard, values: Values) -> Iterator[str]:
    value = values.text(hazard.name)
    if value is not None and (found := hazard.test(value, values)):
        advice = f"{hazard.consequence}. {hazard.fix}.".format(", ".join(found) if isinstance(found, list) else "")
        yield f"{NAMESPACE}:{values.setting}.{hazard.name} is {value}, so {advice}"
