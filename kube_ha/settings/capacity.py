"""Settings for the load that a self-managed cluster accepts, and for the size of CoreDNS and of local machines."""

from typing import Final

from pydantic import Field

from kube_ha.settings.group import Group
from kube_ha.settings.state.records import Saved

FIRST_PROTECTION: Final = "firstOverloadProtection"
"""Key in the saved settings that exists if the cluster was created with `overload.protect`."""


class OverloadSettings(Group):
    """Protection of the control plane from its own clients."""

    protect: bool = False
    """Refuse the growth of the data at its limit, and slow down a client whose lists overload the API. Without this,
    kube-ha only warns.
    """
    data_limit_mb: int | None = Field(default=None, ge=32, le=102_400)
    """Limit for the data in etcd, in MiB. It never exceeds 80% of etcd's quota. Default: follows the memory of the
    control plane nodes.
    """

    def first_protection(self, saved: Saved) -> bool:
        """Return the value of `protect` with which machines boot. It never changes, so it replaces no machine."""
        return FIRST_PROTECTION in saved if saved else self.protect


class ClusterDnsSettings(Group):
    """Size of CoreDNS."""

    replicas: int | None = Field(default=None, ge=1, le=1000)
    """Number of pods. Default: one for every 16 nodes, and at least two with several control plane nodes."""
    memory_mb: int | None = Field(default=None, ge=70, le=65_536)
    """Memory limit of each pod in MiB. Default: 170, and more above 31,000 pods and Services."""


class LocalMemorySettings(Group):
    """Memory of a local stack's machines."""

    control_plane_mb: int = Field(default=2048, ge=2048, le=1_048_576)
    """Memory of each control plane node in MiB. `expectedNodes` adds 4 MiB for each node."""
    etcd_mb: int = Field(default=512, ge=512, le=1_048_576)
    """Memory of each etcd machine in MiB. `expectedNodes` adds 1 MiB for each node."""
    worker_mb: int = Field(default=1024, ge=1024, le=1_048_576)
    """Memory of each worker in MiB."""
