"""Open an Azure session with a stack's provider settings."""

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.clouds.azure.session import (
    Azure,
)
from kube_ha.platforms.registry import Cloud


def for_stack(engine: Engine) -> Azure:
    return Azure(configuration.load_settings(engine).region, configuration.provider_config(engine, Cloud.AZURE))
