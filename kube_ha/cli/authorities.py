"""Which generations of its authorities and keys a stack has and is to have: how far an `up` may go."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.cli import configuration
from kube_ha.cli.deletion import declared
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Management
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import NAMESPACE, Settings


@dataclass(frozen=True)
class Rotated:
    """The keys that rotate together."""

    name: str
    """Of the setting, of what a control plane declares, and of what machines say that they began with."""
    held_by: tuple[str, ...]
    """Which of the declared machines have some of it."""

    @property
    def key(self) -> str:
        """Of the setting in a stack's configuration."""
        return f"{NAMESPACE}:{self.name}"

    def wanted(self, settings: Settings) -> AuthoritySettings:
        """Those of the settings."""
        found: AuthoritySettings = getattr(settings, self.name)
        return found

    def of(self, said: Mapping[str, Any]) -> AuthoritySettings:
        """Those that a control plane was last brought up with, or a machine began with."""
        return AuthoritySettings.model_validate(said.get(self.name, {}))


AUTHORITIES: Final = Rotated("authorities", held_by=("masters", "members"))
KEYS: Final = Rotated("keys", held_by=("masters",))
"""Of service accounts' tokens and of Secrets at rest."""


def check(engine: Engine) -> None:
    """That an `up` goes no further than one step of each rotation.

    Raises:
        RefusedError: it would; what is up and what is to be would not trust each other.
    """
    plane, settings = deployed(engine), configuration.settings(engine)
    if plane is None or settings.control_plane is Management.MANAGED:
        return
    for rotated in (AUTHORITIES, KEYS):
        now, wanted = rotated.of(plane), rotated.wanted(settings)
        if not wanted.reachable_from(now):
            raise RefusedError(
                f"{rotated.key}: got {said(wanted)}, and what is up has {said(now)}: they would not trust each other;"
                f" accepted: {said(now)}, and next {said(now.following)} (make rotate-{rotated.name} does a step)"
            )


def deployed(engine: Engine) -> Mapping[str, Any] | None:
    """The declaration of a self-managed control plane at its last `up`; None if there is none."""
    plane = declared(engine.resources())
    return plane if plane and plane.get("controlPlane") == Management.SELF_MANAGED else None


def said(generations: AuthoritySettings) -> str:
    """In words, as the settings name it."""
    return f"signing {generations.signing}, trusted {list(generations.trusted)}"


def write(engine: Engine, rotated: Rotated, generations: AuthoritySettings) -> None:
    """Into the stack's settings."""
    engine.read("config", "rm", rotated.key, "--stack", engine.stack)
    values = {f"{rotated.key}.signing": generations.signing}
    values |= {f"{rotated.key}.trusted[{index}]": number for index, number in enumerate(generations.trusted)}
    for path, value in values.items():
        engine.read("config", "set", "--path", path, str(value), "--stack", engine.stack)
