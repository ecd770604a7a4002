"""Render the kubelet's configuration and systemd unit."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from kube_ha.node import platforms
from kube_ha.node.base import defaults
from kube_ha.node.base.timeouts import HTTP2_IDLE_SECONDS, NODE_SILENT_SECONDS
from kube_ha.node.kubernetes.host_configuration import DROP_INS, KUBELET_ENVIRONMENT

if TYPE_CHECKING:  # Workers lack the libraries of this class.
    from kube_ha.node.base.machine import Machine

UNIT: Final = "kubelet.service"
CIPHERS: Final = tuple(
    f"TLS_ECDHE_{key}_WITH_{cipher}"
    for key in ("ECDSA", "RSA")
    for cipher in ("AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256")
)
"""TLS 1.2 cipher suites that kubelets and API servers allow. TLS 1.3 needs no list, because all its suites are strong.
"""
POD_PIDS: Final = 16384
"""PID limit per pod. It is high enough for normal programs, but stops a fork bomb from exhausting the machine."""
CONFIGURATION: Final = "/var/lib/kubelet/config.yaml"
REGION_LABEL: Final = "topology.kubernetes.io/region"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
GROUP_LABEL: Final = "kube-ha/worker-group"
LOCAL_PROVIDER: Final = defaults.LOCAL_PROVIDER
"""Prefix of `spec.providerID` on the worker Nodes of a local stack."""
CONTAINERD_SOCKET: Final = "unix:///run/containerd/containerd.sock"
PULL_INTENTS: Final = "/var/lib/kubelet/image_manager/pulling"
FORGET_PULLS: Final = (
    f'grep -rlsE "image.:.(registry[.]k8s[.]io|public[.]ecr[.]aws|localhost/kube-ha)/" {PULL_INTENTS} | xargs rm -f'
)
"""Command that deletes the kubelet's records of interrupted pulls, for the registries of kube-ha's preloaded images.

If kube-ha has imported or tagged such an image meanwhile, a starting kubelet assumes that it has pulled the image with
unknown credentials (KEP-2535). It then refuses to use the image until the registry responds, which may be never.
These images need no credentials. The records of other registries stay, because they protect private images.
"""


@dataclass(frozen=True, kw_only=True)
class Host:
    """Properties of the operating system that are detected on the machine itself, such as cgroup version and swap."""

    container: bool
    """Whether the machine is a container that shares the host's kernel, disks and limits."""
    cgroup_v1: bool
    swap: bool
    memory_mib: int = 0
    """Size of the memory. With 0, the programs get no memory budget."""
    processors: int = 1


def render(machine: Machine, host: Host) -> dict[str, Any]:
    """Return the cluster's KubeletConfiguration, which workers also receive through `kubeadm join`.

    It must not depend on this machine's swap or cgroup version, because other nodes can differ.
    """
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": CONTAINERD_SOCKET,
        "clusterDomain": machine.kubernetes.dns_domain,
        "rotateCertificates": True,
        # Request a serving certificate from the cluster CA. The `kubelet-certificates` step approves it.
        "serverTLSBootstrap": True,
        "tlsCipherSuites": list(CIPHERS),
        "podPidsLimit": POD_PIDS,
        # The kubelet renews its lease after a quarter of this duration.
        "nodeLeaseDurationSeconds": NODE_SILENT_SECONDS,
        # The kubelet prefers the driver that containerd reports.
        "cgroupDriver": "cgroupfs" if host.container else "systemd",
        "failCgroupV1": False,
        # Pods still get no swap, unless `memorySwap` allows it.
        "failSwapOn": False,
        **(_in_a_container() if host.container else {}),
    }


def _in_a_container() -> dict[str, Any]:
    return {
        # The disk belongs to the host, so its usage must not trigger eviction or image garbage collection.
        "evictionHard": {"memory.available": "100Mi"},
        "imageGCHighThresholdPercent": 100,
    }


def master_patch(reserved_mib: int = 0) -> dict[str, Any]:
    """Return the kubeadm patch that changes the KubeletConfiguration of control plane nodes."""
    return {
        # The default back-off of up to 5 minutes would keep a component down long after etcd regains quorum.
        "crashLoopBackOff": {"maxContainerRestartPeriod": "5s"},
        **({"kubeReserved": {"memory": f"{reserved_mib}Mi"}} if reserved_mib else {}),
    }


def region(cloud: str, zone: str) -> str:
    """Return the region of a zone such as eu-west-1a, europe-west1-b or westeurope-1."""
    return platforms.get_platform(cloud).region(zone)


def node_labels(machine: Machine) -> dict[str, str]:
    return {
        REGION_LABEL: region(machine.cloud, machine.zone),
        ZONE_LABEL: machine.zone,
    }


def cloud_flags(provider_id: str) -> dict[str, str]:
    """Return the flags that keep the Node tainted until the cloud controller manager has initialized it."""
    return {"cloud-provider": "external", "provider-id": provider_id} if provider_id else {}


def service(executable: str = "/opt/kube-ha/bin/kubelet") -> str:
    """Render the kubelet's systemd unit, which uses the arguments that kubeadm writes."""
    return f"""\
[Unit]
Description=kubelet
Wants=containerd.service
After=containerd.service
StartLimitIntervalSec=0

[Service]
Environment=PATH={defaults.PATH} \
HTTP2_READ_IDLE_TIMEOUT_SECONDS={HTTP2_IDLE_SECONDS} HTTP2_PING_TIMEOUT_SECONDS={HTTP2_IDLE_SECONDS}
EnvironmentFile=-{KUBELET_ENVIRONMENT}
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStartPre=/bin/sh -c '{FORGET_PULLS}; mkdir -p {DROP_INS}'
ExecStart={executable} --config-dir={DROP_INS} --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
--kubeconfig=/etc/kubernetes/kubelet.conf --config={CONFIGURATION} $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
Restart=always
RestartSec=1
# Pods keep running while the kubelet restarts.
KillMode=process

[Install]
WantedBy=multi-user.target
"""
