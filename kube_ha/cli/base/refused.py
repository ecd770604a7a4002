"""Former location of `kube_ha.operations.base.refused`."""

from kube_ha.operations.base.refused import RefusedError

__all__ = ["RefusedError"]
