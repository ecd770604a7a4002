"""Control planes on Google Cloud."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["GkeControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.gcp.public import GkeControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
