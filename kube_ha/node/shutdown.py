"""The unit by which a master takes leave of its clients when its system goes down: a cloud's instance stop, a host's
reboot, `systemctl poweroff`.

systemd stops units in the reverse of their order, and all at once where there is none: etcd and the passthrough would
end under an API server that balancers still send clients to.
"""

from typing import Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.etcd import etcd, passthrough
from kube_ha.node.health import STOPPED_API_SERVER_SECONDS, shutdown_delay_seconds
from kube_ha.node.kubernetes import containerd

UNIT: Final = "kube-ha-leave.service"

MARGIN_SECONDS: Final = 5
"""For the command's own start, and the end of the other pods."""


def seconds(machine: Machine) -> int:
    """How long the API server of a master that goes down is waited for; alone, nobody gains by its delay."""
    return longest_seconds(machine.cloud) if machine.kubernetes.masters > 1 else 0


def longest_seconds(cloud: str) -> int:
    """How long an API server is waited for that was told to end; one that hangs does not keep a machine up."""
    return shutdown_delay_seconds(cloud) + STOPPED_API_SERVER_SECONDS


def service(machine: Machine, command: str) -> str:
    """The unit. `command` ends the control plane, if the system is going down; told to stop otherwise, it does nothing.

    The kubelet is not in its order: it ends while the command begins, and starts again nothing that the command ends.
    """
    return f"""\
[Unit]
Description=kube-ha: takes this node out of service before its system goes down
After=network-online.target {etcd.UNIT} {passthrough.UNIT} {containerd.UNIT}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=-{command}
TimeoutStopSec={seconds(machine) + MARGIN_SECONDS}

[Install]
WantedBy=multi-user.target
"""
