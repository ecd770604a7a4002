"""Read a control plane's declaration (kube_ha/control_plane/declaration.py)."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.control_plane.scenarios import SHAPES, Scenario, Shape
from kube_ha.policy.resources import Resource

UNDECLARED: Final = Scenario.PRODUCTION


@dataclass(frozen=True)
class Placed:
    name: str
    zone: str


def scenario(plane: Resource) -> Scenario | None:
    name = plane.properties.text("scenario")
    return Scenario(name) if name in list(Scenario) else None


def shape(plane: Resource) -> Shape:
    return SHAPES[scenario(plane) or UNDECLARED]


def self_managed(plane: Resource) -> bool:
    """Return whether the control plane declares its own machines. Rules about machines apply only if it does."""
    return scenario(plane) is not None and plane.properties.text("controlPlane") != "managed"


def masters(plane: Resource) -> Sequence[Placed]:
    return placed(plane, "masters")


def members(plane: Resource) -> Sequence[Placed]:
    return placed(plane, "members")


def placed(plane: Resource, path: str) -> Sequence[Placed]:
    return [Placed(machine.text("name"), machine.text("zone")) for machine in plane.properties.groups(path)]
