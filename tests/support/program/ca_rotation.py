"""The settings at each step of a CA rotation, and mocks whose certificates can be told apart."""

from typing import Any

from kube_ha.settings.authorities import AuthoritySettings
from tests.support.program.recorder import Outputs

BEGINNING = AuthoritySettings()


def step(number: int) -> AuthoritySettings:
    """The settings after so many steps."""
    settings = BEGINNING
    for _ in range(number):
        settings = settings.next_step
    return settings


class Named(Outputs):
    """Certificates that say whose they are."""

    def new_resource(self, args: Any) -> tuple[str, dict[str, Any]]:
        identity, outputs = super().new_resource(args)
        made = {key: f"{args.name}\n" for key in outputs if key.endswith("Pem")}
        return identity, {**outputs, **made, **args.inputs}
