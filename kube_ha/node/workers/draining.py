"""Install `worker_drain.py` as a systemd service on a worker.

At shutdown, systemd stops this service before the kubelet.
"""

from typing import Final

from kube_ha.node.base.standalone import command
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.workers import worker_drain

UNIT: Final = "kube-ha-drain.service"


def service(endpoint: str = "", lifecycle_hook: str = "", node: str = "") -> str:
    """Render the unit. Released callers pass values that the program now reads from `WORKER_FILE`."""
    return f"""\
[Unit]
Description=Drain at shutdown
After=network-online.target {containerd.UNIT} {kubelet.UNIT}
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart={command("workers", "drain")}
Restart=on-failure
RestartSec=5
TimeoutStopSec={worker_drain.SHUTDOWN_SECONDS + 10:.0f}

[Install]
WantedBy=multi-user.target
"""
