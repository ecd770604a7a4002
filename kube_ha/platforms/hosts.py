"""Describes the user's own servers for the registry of supported platforms."""

from typing import TYPE_CHECKING, Final

from kube_ha.platforms.platform_spec import CloudSpec, Platform

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane
    from kube_ha.operations.cluster import Cluster


def self_managed() -> type[ControlPlane]:
    from kube_ha.components.hosts.self_managed.control_plane import ControlPlane

    return ControlPlane


def cluster() -> type[Cluster]:
    from kube_ha.operations.clouds.hosts.cluster import HostsCluster

    return HostsCluster


def commands() -> CloudCommands:
    from kube_ha.cli.clouds.hosts.commands import HostsCommands

    return HostsCommands()


# Hosts have no region, so the only region is the default value of that setting.
HOSTS: Final = CloudSpec(regions={"local": ()}, provider="hosts", commands=commands, cluster=cluster)
SELF_MANAGED: Final = Platform(cloud=HOSTS, component=self_managed)
