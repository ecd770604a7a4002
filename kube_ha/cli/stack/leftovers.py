"""Finds and deletes the cloud resources that remain after an update or a destroy. No Pulumi state tracks them."""

from collections.abc import Sequence

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.operations.base.stack_state import Resource
from kube_ha.platforms.registry import Management


def sweep(engine: Engine) -> list[str]:
    """Delete the leftover cloud resources of a destroyed managed cluster, so that its name can be used again.

    Some leftovers are not deleted. Return one line of text for each of those, with the command to delete it.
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


def clean_network(engine: Engine, destroyed: Sequence[Resource]) -> list[str]:
    settings = configuration.load_settings(engine)
    return (
        cloud_commands.for_cloud(settings.cloud).clean_network(engine, destroyed) if settings.network.existing else []
    )
