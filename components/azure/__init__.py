"""Control planes on Azure."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["AksControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.azure.public import AksControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
