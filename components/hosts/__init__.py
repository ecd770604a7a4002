"""Control planes on the user's own Linux servers, which kube-ha reaches through SSH."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["HostsControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.hosts.public import HostsControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
