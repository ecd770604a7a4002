"""Reads, validates and writes the generations of a stack's CAs and keys."""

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
    """A set of keys that are rotated together."""

    name: str
    """Name of the setting. The control plane's declaration and the machines' records use the same name."""
    held_by: tuple[str, ...]
    """Roles of the machines that hold these keys, as named in the declaration."""

    @property
    def key(self) -> str:
        return f"{NAMESPACE}:{self.name}"

    @property
    def command(self) -> str:
        """The command that performs one step of this rotation."""
        return "kube-ha rotate-cas" if self.name == "authorities" else f"kube-ha rotate-{self.name}"

    def wanted(self, settings: Settings) -> AuthoritySettings:
        generations: AuthoritySettings = getattr(settings, self.name)
        return generations

    def of(self, said: Mapping[str, Any]) -> AuthoritySettings:
        """Return the generations in a control plane's declaration or in a machine's record."""
        return AuthoritySettings.model_validate(said.get(self.name, {}))


AUTHORITIES: Final = Rotated("authorities", held_by=("masters", "members"))
KEYS: Final = Rotated("keys", held_by=("masters",))
"""The keys that sign service account tokens and encrypt Secrets at rest."""


def check(engine: Engine) -> None:
    """Check that an update advances each rotation by at most one step.

    Raises:
        RefusedError: The update skips a step, so old and new machines would not trust each other.
    """
    declaration, settings = deployed(engine), configuration.settings(engine)
    if declaration is None or settings.control_plane is Management.MANAGED:
        return
    for key_set in (AUTHORITIES, KEYS):
        current, configured = key_set.of(declaration), key_set.wanted(settings)
        if not configured.reachable_from(current):
            raise RefusedError(
                f"cannot change {key_set.key} from ({said(current)}) to ({said(configured)}): old and new machines"
                " would not trust each other. Keep the current value, or use the next step"
                f" ({said(current.following)}). `{key_set.command} --stack {engine.stack}` performs one step"
            )


def deployed(engine: Engine) -> Mapping[str, Any] | None:
    """Return the declaration of the deployed self-managed control plane, or None if there is none."""
    declaration = declared(engine.resources())
    return declaration if declaration and declaration.get("controlPlane") == Management.SELF_MANAGED else None


def said(generations: AuthoritySettings) -> str:
    return f"signing {generations.signing}, trusted {list(generations.trusted)}"


def write(engine: Engine, rotated: Rotated, generations: AuthoritySettings) -> None:
    engine.read("config", "rm", rotated.key, "--stack", engine.stack)
    values = {f"{rotated.key}.signing": generations.signing}
    values |= {f"{rotated.key}.trusted[{index}]": number for index, number in enumerate(generations.trusted)}
    for path, value in values.items():
        engine.read("config", "set", "--path", path, str(value), "--stack", engine.stack)
