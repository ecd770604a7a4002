"""The interface of a rehearsal's emulated cloud."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, Protocol

from kube_ha.offline.rehearsal.engine import Operation
from kube_ha.settings.stack import Settings

WORKERS: Final = [{"name": "batch", "min": 1, "max": 4, "spot": True, "taints": ["batch:NoSchedule"]}]
"""A group that a managed stack gets by a change."""

Ways = Mapping[str, Sequence[tuple[str, int]]]
"""How types were checked, in words → types, and how many resources of each."""


class RehearsalError(Exception):
    """The cloud, or what the engine did, is not as expected; one line for each thing."""


class Scene(Protocol):
    """A pretended cloud, and what is played on it."""

    environment: Mapping[str, str]
    """The variables by which the engine and its plugins find the cloud."""
    settings: Settings
    """Those of the stack, by which it is judged."""
    changes: Mapping[str, Any]
    """Settings for the step in which some are changed."""
    kept: tuple[str, ...]
    """Ends of types that this change may not replace."""
    not_enforced: Sequence[str]
    """The limits of the rehearsal's proof."""

    def inspect(self) -> list[str]:
        """The cloud's resources after `up`, asked of it and not of the program, in words.

        Raises:
            RehearsalError: something is not as expected.
        """

    def running(self) -> set[str]:
        """The machines that must still run after the change."""

    def unharmed(self, before: set[str], operations: Sequence[Operation]) -> str:
        """That it does, in words, and what becomes of it by what the engine did."""

    def take_away(self) -> str:
        """Remove something behind the engine's back; its name."""

    def unlock(self) -> Sequence[str]:
        """Do by hand what a person does before a destroy of what is guarded; options that the destroy then needs."""

    def left(self) -> str:
        """The resources that outlive the stack, in words.

        Raises:
            RehearsalError: more than should.
        """

    def checked(self, resources: Sequence[Mapping[str, Any]]) -> Ways:
        """How the types of these resources were checked."""

    def log(self) -> str:
        """The cloud's own log, for failures; empty if it has none."""
