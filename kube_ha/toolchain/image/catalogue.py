"""The files that machines need, with the path of each file and the roles that need it."""

import hashlib
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from kube_ha.node.boot import apt_archive
from kube_ha.toolchain import cache
from kube_ha.toolchain.image.container_images import Component
from kube_ha.toolchain.machines.artifacts import AGENT_LIBRARIES, Artifact
from kube_ha.toolchain.tools import versions

BINARIES: Final = "/opt/kube-ha/bin"
CNI_PLUGINS: Final = "/opt/cni/bin"
IMAGES: Final = "/opt/kube-ha/images"
LIBRARIES: Final = "/opt/kube-ha/libraries"

MASTER: Final = ("master",)
ETCD: Final = ("master", "member")
"""Machine roles that can run etcd: control plane nodes (`master`) with stacked etcd, and dedicated etcd machines
(`member`).
"""
ALL_ROLES: Final = ("master", "member", "balancer")

ROLES: Final = {
    "etcd": ETCD,
    "kubeadm": MASTER,
    "kubelet": MASTER,
    "kubectl": MASTER,
    "containerd": MASTER,
    "runc": MASTER,
}
"""Maps each tool's name to the machine roles that need the tool."""

WORKER_IMAGES: Final = (
    "pause", "kube-proxy", "kube-network-policies", "coredns", "aws-ebs-csi-driver", "csi-node-driver-registrar",
)  # fmt: skip
"""Images of the system pods that can run on workers."""
WORKER_ARTIFACT_PATHS: Final = {
    **{
        name: f"{BINARIES}/{name}"
        for tool in ("containerd", "kubeadm", "kubelet", "runc")
        for name in versions.tool(tool).binaries
    },
    **{f"cni-{name}": f"{CNI_PLUGINS}/{name}" for name in versions.tool("cni-plugins").binaries},
    **{f"image-{name}": f"{IMAGES}/{name}.tar" for name in WORKER_IMAGES},
    "debian-packages": apt_archive.ARCHIVE,
}
"""Maps the name of each file that workers need to its path on a worker."""


def binary_artifacts(locate: Callable[[str], Path] = cache.pinned) -> list[Artifact]:
    """Return the binaries of all tools that run on machines. `locate` returns the host path of a binary.

    Raises:
        MissingToolError: A binary is not installed.
    """
    return [
        *(
            binary_artifact(name, versions.tool(tool).version, f"{BINARIES}/{name}", locate(name), roles)
            for tool, roles in ROLES.items()
            for name in versions.tool(tool).binaries
        ),
        *(
            binary_artifact(f"cni-{name}", versions.CNI_PLUGINS, f"{CNI_PLUGINS}/{name}", locate(name), MASTER)
            for name in versions.tool("cni-plugins").binaries
        ),
    ]


def binary_artifact(artifact: str, version: str, path: str, source: Path, roles: tuple[str, ...]) -> Artifact:
    return Artifact(
        name=artifact, version=version, source=source, sha256=sha256(source), path=path, executable=True, roles=roles
    )


def binary_sources() -> list[Path]:
    """Return the workstation paths of all binaries that are installed on machines, such as etcd and the kubelet.

    Raises:
        MissingToolError: A binary is not installed.
    """
    return [cache.pinned(name) for tool in (*ROLES, "cni-plugins") for name in versions.tool(tool).binaries]


def image_artifacts(components: Iterable[Component], archives: Path) -> list[Artifact]:
    return [image_artifact(component, archives / f"{component.name}.tar") for component in components]


def image_artifact(component: Component, archive: Path) -> Artifact:
    return Artifact(
        name=f"image-{component.name}",
        version=component.version,
        source=archive,
        sha256=sha256(archive),
        path=f"{IMAGES}/{archive.name}",
        executable=False,
        roles=MASTER,
    )


def libraries_artifact(archive: Path) -> Artifact:
    digest = sha256(archive)
    return Artifact(
        name=AGENT_LIBRARIES,
        version=digest[:12],
        source=archive,
        sha256=digest,
        path=f"{LIBRARIES}/{digest}",
        executable=False,
        roles=ALL_ROLES,
    )


def sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
