"""The kubelet: its configuration, as the machine it finds itself on needs it, and its systemd unit."""

from dataclasses import dataclass
from typing import Any, Final

from kube_ha.node import platforms
from kube_ha.node.boot.machine import Machine
from kube_ha.node.health import HTTP2_IDLE_SECONDS, NODE_SILENT_SECONDS
from kube_ha.node.platforms import local

UNIT: Final = "kubelet.service"
CIPHERS: Final = tuple(
    f"TLS_ECDHE_{key}_WITH_{cipher}"
    for key in ("ECDSA", "RSA")
    for cipher in ("AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256")
)
"""Of TLS 1.2, for kubelets and API servers; those of 1.3 are all strong."""
POD_PIDS: Final = 16384
"""Processes and threads of a pod: more than programs have, and less than a machine, whose last a fork bomb takes."""
CONFIGURATION: Final = "/var/lib/kubelet/config.yaml"
REGION_LABEL: Final = "topology.kubernetes.io/region"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
GROUP_LABEL: Final = "kube-ha/worker-group"
"""Of each worker that a group started: the group's name."""
LOCAL_PROVIDER: Final = local.PROVIDER
"""The prefix of a local worker's provider ID; the end is the identity of its machine."""
CONTAINERD_SOCKET: Final = "unix:///run/containerd/containerd.sock"


@dataclass(frozen=True, kw_only=True)
class Host:
    """Properties detected on the machine, since the cloud does not decide them."""

    container: bool
    """The machine is a container: it shares the host's kernel, disks and limits."""
    cgroup_v1: bool
    swap: bool


def render(machine: Machine, host: Host) -> dict[str, Any]:
    """The cluster's KubeletConfiguration: masters start with it, and `kubeadm join` gives it to workers."""
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": CONTAINERD_SOCKET,
        "clusterDomain": machine.kubernetes.dns_domain,
        "rotateCertificates": True,
        # Of the cluster's CA, once a master has approved it (`agent/kubelet_certificates.py`).
        "serverTLSBootstrap": True,
        "tlsCipherSuites": list(CIPHERS),
        "podPidsLimit": POD_PIDS,
        # Renewed after a quarter of it.
        "nodeLeaseDurationSeconds": NODE_SILENT_SECONDS,
        "cgroupDriver": "cgroupfs" if host.cgroup_v1 or host.container else "systemd",
        **({"failCgroupV1": False} if host.cgroup_v1 else {}),
        # A container sees the host's swap, which its owner may switch on at any time.
        **({"failSwapOn": False} if host.swap or host.container else {}),
        **(_in_a_container() if host.container else {}),
    }


def _in_a_container() -> dict[str, Any]:
    return {
        # The disk is the host's: how full its owner keeps it says nothing about our pods.
        "evictionHard": {"memory.available": "100Mi"},
        "imageGCHighThresholdPercent": 100,
    }


def master_patch() -> dict[str, Any]:
    """The extra configuration of control plane nodes (kubeadm's patch target `kubeletconfiguration`)."""
    return {
        # Back-off of up to 5 min would keep a master away long after the quorum that it crashed for is back.
        "crashLoopBackOff": {"maxContainerRestartPeriod": "5s"},
    }


def region(cloud: str, zone: str) -> str:
    """The region of a zone, as each cloud names them: eu-west-1a, europe-west1-b, westeurope-1."""
    return platforms.named(cloud).region(zone)


def node_labels(machine: Machine) -> dict[str, str]:
    """The labels that a kubelet may give its own Node."""
    return {
        REGION_LABEL: region(machine.cloud, machine.zone),
        ZONE_LABEL: machine.zone,
    }


def cloud_flags(provider_id: str) -> dict[str, str]:
    """The flags of a kubelet whose Node waits, tainted, until the cloud's controller manager has found its machine."""
    return {"cloud-provider": "external", "provider-id": provider_id} if provider_id else {}


def service(executable: str = "/opt/kube-ha/bin/kubelet") -> str:
    """The kubelet's systemd unit, with the arguments that kubeadm writes."""
    return f"""\
[Unit]
Description=kubelet: runs this machine's pods
Wants=containerd.service
After=containerd.service
StartLimitIntervalSec=0

[Service]
Environment=PATH=/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \\
  --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment=HTTP2_READ_IDLE_TIMEOUT_SECONDS={HTTP2_IDLE_SECONDS} HTTP2_PING_TIMEOUT_SECONDS={HTTP2_IDLE_SECONDS}
Environment=KUBELET_CONFIG_ARGS=--config={CONFIGURATION}
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart={executable} $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS
Restart=always
RestartSec=1
# The pods of a kubelet that restarts go on.
KillMode=process

[Install]
WantedBy=multi-user.target
"""
