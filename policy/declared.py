"""Reading what a control plane declares of itself (kube_ha/control_plane/declaration.py). Pure."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.control_plane.scenarios import SHAPES, Scenario, Shape
from kube_ha.policy.resources import Resource

UNDECLARED: Final = Scenario.PRODUCTION
"""The scenario for a program that declares none."""


@dataclass(frozen=True)
class Placed:
    """A machine and its zone."""

    name: str
    zone: str


def scenario(plane: Resource) -> Scenario | None:
    """The scenario that a control plane declares, if it does."""
    named = plane.properties.text("scenario")
    return Scenario(named) if named in list(Scenario) else None


def shape(plane: Resource) -> Shape:
    """The declared scenario's requirements."""
    return SHAPES[scenario(plane) or UNDECLARED]


def self_managed(plane: Resource) -> bool:
    """Whether it declares machines of its own; without them rules on machines have nothing to judge."""
    return scenario(plane) is not None and plane.properties.text("controlPlane") != "managed"


def masters(plane: Resource) -> Sequence[Placed]:
    """Declared masters."""
    return placed(plane, "masters")


def members(plane: Resource) -> Sequence[Placed]:
    """Declared etcd members."""
    return placed(plane, "members")


def placed(plane: Resource, path: str) -> Sequence[Placed]:
    """Machines under a property of the declaration."""
    return [Placed(machine.text("name"), machine.text("zone")) for machine in plane.properties.groups(path)]
