"""Control planes in the local cloud, which runs on this host."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["LocalControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.local.public import LocalControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
