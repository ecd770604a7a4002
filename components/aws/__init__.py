"""Control planes on AWS."""

from typing import TYPE_CHECKING

from kube_ha.components.lazy import exports

__all__ = ["EksControlPlane", "SelfManagedControlPlane"]

if TYPE_CHECKING:
    from kube_ha.components.aws.public import EksControlPlane, SelfManagedControlPlane
else:
    __getattr__ = exports(f"{__name__}.public", __all__)
