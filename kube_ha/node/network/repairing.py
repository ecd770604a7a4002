"""Install `node_repair.py` as a systemd service on a worker."""

from typing import Final

from kube_ha.node.base.standalone import command
from kube_ha.node.kubernetes import containerd

UNIT: Final = "kube-ha-repair.service"


def service() -> str:
    return f"""\
[Unit]
After={containerd.UNIT}

[Service]
ExecStart={command("workers", "repair")}
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
"""
