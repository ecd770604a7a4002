"""Open an AWS session with a stack's provider settings."""

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.clouds.aws.session import (
    Aws,
    explain_errors,
)

__all__ = ["explain_errors"]


def for_stack(engine: Engine) -> Aws:
    return Aws(configuration.load_settings(engine).region, configuration.read_namespace(engine, "aws"))
