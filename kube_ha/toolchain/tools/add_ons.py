"""Pinned versions and installation methods of add-on programs, such as metrics-server.

A local stack extracts each program from its official container image. Without internet access, the programs are built
from source. They share one Go module with Kubernetes, so common libraries are compiled only once.
"""

from typing import Final

from kube_ha.toolchain.tools.tool import DOCKER_HUB, GoModules, ImageFile, ImageFiles, Match, Tool, top_level_binaries

NETWORK_POLICIES: Final = "0.8.0"
METRICS_SERVER: Final = "0.9.2"
LOCAL_PATH_PROVISIONER: Final = "0.0.37"

POLICY_MODULES: Final = {"nfnetlink_queue": "NETFILTER_NETLINK_QUEUE", "nft_queue": "NFT_QUEUE"}
"""Modules that the official kube-network-policies needs, with their build options. The kernel loads them on demand.

Without them, that program keeps running but enforces nothing.
"""
SUBSTITUTE_POLICY_MODULES: Final = {
    "nfnetlink_queue": "NETFILTER_NETLINK_QUEUE",
    "nft_compat": "NFT_COMPAT",
    "xt_NFQUEUE": "NETFILTER_XT_TARGET_NFQUEUE",
}
"""Modules that the source build of kube-network-policies needs, with their build options."""

KUBERNETES_REGISTRY: Final = "https://registry.k8s.io"

NETWORK_POLICIES_IMAGE: Final = ImageFile(
    image=f"registry.k8s.io/networking/kube-network-policies:v{NETWORK_POLICIES}",
    digest="1098ef1f4597f14550654df8a658128d5654e0523dfec3c0660dccf5cc905263",
    path="/bin/netpol",
)
METRICS_SERVER_IMAGE: Final = ImageFile(
    image=f"registry.k8s.io/metrics-server/metrics-server:v{METRICS_SERVER}",
    digest="4d9d1c00911c693b5c17f5306c76955822a9c4b822ae6e8d37ff6829b5eadbd1",
    path="/metrics-server",
)
LOCAL_PATH_IMAGE: Final = ImageFile(
    image=f"docker.io/rancher/local-path-provisioner:v{LOCAL_PATH_PROVISIONER}",
    digest="e757967a5ec338f6a9b371c5a9688bedaa8c3578ea3dd4db329ea0084be0a86f",
    path="/usr/bin/local-path-provisioner",
)


def add_on(
    name: str, version: str, registry: str, file: ImageFile, package: str, *, stamp: str = "", patched: str = ""
) -> Tool:
    """Return a `Tool` that extracts an add-on's program from its official image, or builds it from source.

    `stamp` is the Go variable that the linker sets to the add-on's version.
    """
    ldflags = f"-s -w -X {stamp}=v{version}" if stamp else GoModules.ldflags
    build = GoModules(module="kubernetes", packages={name: package}, ldflags=ldflags, patched=patched)
    ways = (ImageFiles(url=registry, files={name: file}), build)
    return Tool(name=name, version=version, binaries=top_level_binaries(name), match=Match.NEVER, install_methods=ways)


TOOLS: Final = (
    add_on(
        "kube-network-policies",
        NETWORK_POLICIES,
        KUBERNETES_REGISTRY,
        NETWORK_POLICIES_IMAGE,
        "sigs.k8s.io/kube-network-policies/cmd",
        patched="github.com/google/nftables",
    ),
    add_on(
        "metrics-server",
        METRICS_SERVER,
        KUBERNETES_REGISTRY,
        METRICS_SERVER_IMAGE,
        "sigs.k8s.io/metrics-server/cmd/metrics-server",
        stamp="k8s.io/client-go/pkg/version.gitVersion",
    ),
    add_on(
        "local-path-provisioner",
        LOCAL_PATH_PROVISIONER,
        DOCKER_HUB,
        LOCAL_PATH_IMAGE,
        "github.com/rancher/local-path-provisioner",
        stamp="main.VERSION",
    ),
)
