"""Cloud resources that a deleted cluster left behind and that no stack's state tracks."""

from kube_ha.cli import cloud_commands, configuration
from kube_ha.cli.engine import Engine
from kube_ha.components.registry import Management


def sweep(engine: Engine) -> list[str]:
    """Delete leftovers that would block a new cluster with the same name.

    Return a line for each remaining resource, with the command that deletes it.
    """
    settings = configuration.load_settings(engine)
    return (
        cloud_commands.for_cloud(settings.cloud).sweep(engine) if settings.control_plane is Management.MANAGED else []
    )


def pod_volumes(engine: Engine) -> list[str]:
    """Return a line, with the delete command, for each pod volume of a destroyed self-managed cluster."""
    settings = configuration.load_settings(engine)
    if settings.control_plane is Management.MANAGED or engine.resources():
        return []
    return cloud_commands.for_cloud(settings.cloud).pod_volumes(engine)
