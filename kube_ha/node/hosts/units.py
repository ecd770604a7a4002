"""The systemd units that kube-ha adds on a host, besides the units that the agent writes."""

from typing import Final

from kube_ha.node.balancers import haproxy, keepalived
from kube_ha.node.boot.cloud_init import AGENT_UNIT
from kube_ha.node.etcd import etcd, local_proxy
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.commands import run
from kube_ha.node.kubernetes import containerd, kubelet, static_pods
from kube_ha.node.network import failover, repairing
from kube_ha.node.program import launcher
from kube_ha.node.workers import configuring, specification

MANAGERS: Final = (AGENT_UNIT, specification.JOIN_UNIT, specification.REGISTER_UNIT, configuring.UNIT)
"""Units that start other units, and must therefore stop first."""
SERVICES: Final = (
    *(keepalived.UNIT, haproxy.UNIT, kubelet.UNIT, failover.UNIT, containerd.UNIT, specification.PREPARE_UNIT),
    *(local_proxy.UNIT, etcd.UNIT, repairing.UNIT, layout.NETWORK_UNIT, layout.STORE_UNIT),
)

SEARCH_PATH: Final = {
    "kube-ha-.service.d/path.conf": (
        f"[Service]\nEnvironment=PATH={specification.PATH} KUBECACHEDIR={layout.KUBECTL_CACHE}\n"
    )
}
"""Drop-in for all units named `kube-ha-*`, so that they use the uploaded programs, such as HAProxy."""


def service(description: str, command: str, *, unit: str = "", settings: str = "") -> str:
    return f"""\
[Unit]
Description=kube-ha: {description}
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0
{unit}
[Service]
ExecStart={layout.CURRENT}/run {command}
Restart=on-failure
RestartSec=1
{settings}
[Install]
WantedBy=multi-user.target
"""


AGENT: Final = launcher.service("agent", after="network-online.target")
STORE: Final = service("embedded store", "store", settings="OOMScoreAdjust=-998\nTimeoutStopSec=10\n")
NETWORK: Final = service(
    "pod network between hosts",
    "watch-network",
    unit=f"Before={containerd.UNIT} {AGENT_UNIT}\n",
    settings=f"ExecStartPre={layout.CURRENT}/run network\n",
)
SWITCH: Final = f"""\
[Unit]
Description=kube-ha: switch to another release
ConditionPathExists={layout.NEXT}
Wants=network-online.target
After=network-online.target
Before={" ".join((*MANAGERS, *SERVICES))}
StartLimitIntervalSec=0

[Service]
Type=oneshot
ExecStart={layout.NEXT}/run switch
Restart=on-failure
RestartSec=2

[Install]
WantedBy=multi-user.target
"""


def stop_all() -> None:
    """Stop and disable kube-ha's services and the control plane. Other pods keep running."""
    installed = set(run("systemctl", "list-unit-files", "--no-legend", "--type=service").split())
    for group in (MANAGERS, SERVICES):
        if names := [name for name in group if name in installed]:
            run("systemctl", "disable", "--quiet", "--no-reload", *names)
            run("systemctl", "stop", *names)
    for component in (static_pods.API_SERVER, *static_pods.ELECTED):
        static_pods.kill(component)


def retire() -> None:
    """Stop a host that is no longer part of the cluster, so that it cannot hold the virtual address. Keep its data."""
    # This runs in its own unit, because it also stops the caller's unit.
    run("systemd-run", "--quiet", "--collect", "--unit=kube-ha-retire", f"{layout.LATEST}/run", "retire", check=False)
