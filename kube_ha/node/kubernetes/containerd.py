"""Render containerd's configuration and systemd unit."""

from collections.abc import Iterable
from typing import Final

from kube_ha.node.base.defaults import PATH
from kube_ha.node.kubernetes.host_configuration import CONTAINERD_ENVIRONMENT, REGISTRIES
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.network import cni

UNIT: Final = "containerd.service"
CONFIGURATION: Final = "/etc/containerd/config.toml"
SANDBOX_IMAGE: Final = "registry.k8s.io/pause:3.10.2"
"""Pause image that Kubernetes 1.37 expects (see `kubeadm config images list`)."""
STATS_SECONDS: Final = 10
"""Interval at which containerd samples each container's CPU time. It is the interval of the kubelet's own samples.

containerd's default of one second costs more than everything else that it does on an idle node.
"""


def render(host: Host, pod_network: str = "", images: Iterable[str] = ()) -> str:
    """Render the configuration for containerd 2.

    Args:
        host: Properties of the machine.
        pod_network: Path of the CNI template that containerd fills in with the Node's pod CIDR. Empty if the agent
            writes the CNI configuration.
        images: Preloaded images. They are pinned against garbage collection, because a registry may be unreachable.
    """
    systemd_cgroup = "false" if host.cgroup_v1 or host.container else "true"
    # A container cannot lower its OOM score, and runc fails if it tries.
    restrict = "true" if host.container else "false"
    template = f'  conf_template = "{pod_network}"\n' if pod_network else ""
    pinned = "".join(f'  image-{number} = "{name}"\n' for number, name in enumerate(sorted(images)))
    return f"""\
version = 3
imports = ["conf.d/*.toml"]

[plugins."io.containerd.cri.v1.images".pinned_images]
  sandbox = "{SANDBOX_IMAGE}"
{pinned}\

[plugins."io.containerd.cri.v1.images".registry]
  config_path = "{REGISTRIES}"

[plugins."io.containerd.cri.v1.runtime"]
  restrict_oom_score_adj = {restrict}
  stats_collect_period = "{STATS_SECONDS}s"

[plugins."io.containerd.cri.v1.runtime".cni]
  bin_dirs = ["/opt/cni/bin"]
{template}
[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"

[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc.options]
  SystemdCgroup = {systemd_cgroup}
"""


def service(executable: str = "/opt/kube-ha/bin/containerd") -> str:
    """Render containerd's upstream unit, adapted to kube-ha's binary paths."""
    return f"""\
[Unit]
Description=containerd
After=network.target local-fs.target
StartLimitIntervalSec=0

[Service]
Type=notify
Environment=PATH={PATH}
EnvironmentFile=-{CONTAINERD_ENVIRONMENT}
ExecStartPre=-/sbin/modprobe overlay
# No pod may run without these rules, also after a reboot.
ExecStartPre=/usr/bin/env nft --file {cni.RULES}
ExecStart={executable} --config {CONFIGURATION}
# Containers have their own cgroups, and keep running while containerd restarts.
Delegate=yes
KillMode=process
Restart=always
RestartSec=1
LimitNPROC=infinity
LimitCORE=infinity
TasksMax=infinity
OOMScoreAdjust=-999

[Install]
WantedBy=multi-user.target
"""
