"""Open a Google Cloud session with a stack's provider settings."""

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.clouds.gcp.session import (
    Google,
    credentials,
)

__all__ = ["credentials"]


def for_stack(engine: Engine) -> Google:
    return Google(configuration.load_settings(engine).region, configuration.read_namespace(engine, "gcp"))
