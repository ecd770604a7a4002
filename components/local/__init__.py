"""Control planes in the local cloud, which is kube-ha's emulation of a cloud on a single Linux host."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["LocalControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.local.public import LocalControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
