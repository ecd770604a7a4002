"""Lines of the table of versions: what runs in pods beside what kubeadm installs.

The modules of metrics-server and local-path-provisioner name the same versions as that of AWS's controller manager:
whoever builds all three compiles what they share, nearly everything, once.
"""

from typing import Final

from kube_ha.toolchain.tool import built

NETWORK_POLICIES: Final = "0.8.0"
METRICS_SERVER: Final = "0.9.0"
"""The last that Go 1.26.6 builds."""
LOCAL_PATH_PROVISIONER: Final = "0.0.37"

TOOLS: Final = (
    built(
        "kube-network-policies",
        NETWORK_POLICIES,
        "sigs.k8s.io/kube-network-policies/cmd",
        patched="github.com/google/nftables",
    ),
    built(
        "metrics-server",
        METRICS_SERVER,
        "sigs.k8s.io/metrics-server/cmd/metrics-server",
        stamp="k8s.io/client-go/pkg/version.gitVersion",
    ),
    built(
        "local-path-provisioner",
        LOCAL_PATH_PROVISIONER,
        "github.com/rancher/local-path-provisioner",
        stamp="main.VERSION",
    ),
)
