"""Cloud resources that a deleted cluster left behind and that no stack's state tracks."""

from kube_ha.cli import cloud_commands, configuration
from kube_ha.cli.engine import Engine
from kube_ha.components.registry import Management


def sweep(engine: Engine) -> list[str]:
    """Delete cloud resources that a deleted managed cluster left behind and that would block reuse of its name.

    Return one line of text for each leftover resource that was kept, with the command that deletes it.
    """
    settings = configuration.load_settings(engine)
    return (
        cloud_commands.for_cloud(settings.cloud).sweep(engine) if settings.control_plane is Management.MANAGED else []
    )


def pod_volumes(engine: Engine) -> list[str]:
    """List the cloud disks of PersistentVolumes that a destroyed self-managed cluster left behind.

    Return one line of text for each disk, with the command that deletes it.
    """
    settings = configuration.load_settings(engine)
    if settings.control_plane is Management.MANAGED or engine.resources():
        return []
    return cloud_commands.for_cloud(settings.cloud).pod_volumes(engine)
