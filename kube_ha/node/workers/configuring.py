"""The systemd unit of a worker's main service (`service.py`)."""

from typing import Final

from kube_ha.node.program import launcher

UNIT: Final = "kube-ha-configure.service"


def service(path: str = "") -> str:
    """Render the unit. The released argument `path` has no effect, because all units have the same search path."""
    return launcher.service("set up this worker and apply its settings", after="network-online.target")
