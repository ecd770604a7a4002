"""Settings for each step of a CA rotation, and mocks that return distinguishable certificates."""

from typing import Any

from kube_ha.settings.authorities import AuthoritySettings
from tests.support.program.recorder import Outputs

BEGINNING = AuthoritySettings()


def step(number: int) -> AuthoritySettings:
    """Return the settings after `number` steps."""
    settings = BEGINNING
    for _ in range(number):
        settings = settings.next_step
    return settings


class NamedCertificates(Outputs):
    """Mocks that return the resource's name as each PEM output."""

    def new_resource(self, args: Any) -> tuple[str, dict[str, Any]]:
        identity, outputs = super().new_resource(args)
        pems = {key: f"{args.name}\n" for key in outputs if key.endswith("Pem")}
        return identity, {**outputs, **pems, **args.inputs}


class NamedKeys(NamedCertificates):
    """Mocks that also return the resource's name as its random value."""

    def new_resource(self, args: Any) -> tuple[str, dict[str, Any]]:
        identity, outputs = super().new_resource(args)
        return identity, {**outputs, **dict.fromkeys(outputs.keys() & {"base64", "result"}, args.name)}
