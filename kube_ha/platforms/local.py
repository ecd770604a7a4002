"""Describes the local cloud (a cloud emulated on this host) for the registry of supported platforms."""

from typing import TYPE_CHECKING, Final

from kube_ha.platforms.platform_spec import CloudSpec, Platform

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane
    from kube_ha.operations.cluster import Cluster

ZONES: Final = ("zone-a", "zone-b", "zone-c", "zone-d", "zone-e")


def self_managed() -> type[ControlPlane]:
    from kube_ha.components.local.self_managed.control_plane import ControlPlane

    return ControlPlane


def cluster() -> type[Cluster]:
    from kube_ha.operations.clouds.local.cluster import LocalCluster

    return LocalCluster


def commands() -> CloudCommands:
    from kube_ha.cli.clouds.local.commands import LocalCommands

    return LocalCommands()


LOCAL: Final = CloudSpec(regions={"local": ZONES}, provider="local", commands=commands, cluster=cluster)
SELF_MANAGED: Final = Platform(cloud=LOCAL, component=self_managed)
