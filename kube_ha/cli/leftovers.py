"""A deleted cluster's leftovers in a cloud, unknown to any stack's state."""

from kube_ha.cli import cloud_commands, configuration
from kube_ha.cli.engine import Engine
from kube_ha.components.registry import Management


def sweep(engine: Engine) -> list[str]:
    """Remove what no cluster of the same name can be made beside; what stays, a line each, with what removes it."""
    settings = configuration.settings(engine)
    return cloud_commands.of(settings.cloud).sweep(engine) if settings.control_plane is Management.MANAGED else []


def volumes(engine: Engine) -> list[str]:
    """Those of a self-managed cluster's pods, once all else of the stack is gone: a line each, with what removes it."""
    settings = configuration.settings(engine)
    if settings.control_plane is Management.MANAGED or engine.resources():
        return []
    return cloud_commands.of(settings.cloud).pod_volumes(engine)
