"""Install `api_failover.py` as a systemd service on control plane nodes and workers.

That program redirects the connections of a node's pods away from a failed API server. Two alternatives do not work.
Removing the server from the EndpointSlice sooner would not close existing connections. A proxy on each node would
bypass NetworkPolicies, which do not apply between a pod and its own node.
"""

import ipaddress
from typing import Final

from kube_ha.node.base.standalone import command
from kube_ha.node.kubernetes import containerd
from kube_ha.node.network import api_failover  # noqa: F401 - the bundler follows imports

UNIT: Final = "kube-ha-api-failover.service"


def address(service_cidr: str) -> str:
    """Return the cluster IP of the `kubernetes` Service, which is the first address of the Service range."""
    return str(ipaddress.ip_network(service_cidr)[1])


def service(service_cidr: str) -> str:
    return f"""\
[Unit]
Description=API failover
After=network.target {containerd.UNIT}
StartLimitIntervalSec=0

[Service]
ExecStart={command("network.api_failover", address(service_cidr))}
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""
