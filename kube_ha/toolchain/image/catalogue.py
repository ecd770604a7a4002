"""Which files machines need, where each goes and which roles need it."""

import hashlib
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes import draining, failover
from kube_ha.offline.images.container_images import Component
from kube_ha.toolchain import cache, versions
from kube_ha.toolchain.artifacts import AGENT_LIBRARIES, Artifact

BINARIES: Final = "/opt/kube-ha/bin"
CNI_PLUGINS: Final = "/opt/cni/bin"
IMAGES: Final = "/opt/kube-ha/images"
LIBRARIES: Final = "/opt/kube-ha/libraries"

MASTER: Final = ("master",)
ETCD: Final = ("master", "member")
"""A stacked member lives on a master."""
EVERY: Final = ("master", "member", "balancer")

ROLES: Final = {
    "etcd": ETCD,
    "kubeadm": MASTER,
    "kubelet": MASTER,
    "kubectl": MASTER,
    "containerd": MASTER,
    "runc": MASTER,
}
"""Tools of the table of versions whose binaries run on machines, and where."""

PROGRAMS: Final = {"api-failover": failover, "worker-drain": draining}
"""Ours for workers, each the module that has its source and its path: user data is too short for them."""
WORKER_IMAGES: Final = (
    "pause", "kube-proxy", "kube-network-policies", "coredns", "aws-ebs-csi-driver", "csi-node-driver-registrar",
)  # fmt: skip
"""Of our pods that are not kept to control plane nodes."""
FOR_WORKERS: Final = {
    **{
        name: f"{BINARIES}/{name}"
        for tool in ("containerd", "kubeadm", "kubelet", "runc")
        for name in versions.tool(tool).binaries
    },
    **{f"cni-{name}": f"{CNI_PLUGINS}/{name}" for name in versions.tool("cni-plugins").binaries},
    **{f"image-{name}": f"{IMAGES}/{name}.tar" for name in WORKER_IMAGES},
    **{name: program.PROGRAM for name, program in PROGRAMS.items()},
}
"""Artifact → where a worker has it."""


def binaries(where: Callable[[str], Path] = cache.pinned) -> list[Artifact]:
    """The binaries of all tools that run on machines; `where` says where one is.

    Raises:
        MissingToolError: one has not been installed.
    """
    return [
        *(
            binary(name, versions.tool(tool).version, f"{BINARIES}/{name}", where(name), roles)
            for tool, roles in ROLES.items()
            for name in versions.tool(tool).binaries
        ),
        *(
            binary(f"cni-{name}", versions.CNI_PLUGINS, f"{CNI_PLUGINS}/{name}", where(name), MASTER)
            for name in versions.tool("cni-plugins").binaries
        ),
    ]


def binary(artifact: str, version: str, path: str, source: Path, roles: tuple[str, ...]) -> Artifact:
    """One executable."""
    return Artifact(
        name=artifact, version=version, source=source, sha256=sha256(source), path=path, executable=True, roles=roles
    )


def sources() -> list[Path]:
    """The binaries' paths on this machine.

    Raises:
        MissingToolError: one has not been installed.
    """
    return [cache.pinned(name) for tool in (*ROLES, "cni-plugins") for name in versions.tool(tool).binaries]


def images(components: Iterable[Component], archives: Path) -> list[Artifact]:
    """The archives of the container images."""
    return [image(component, archives / f"{component.name}.tar") for component in components]


def image(component: Component, archive: Path) -> Artifact:
    """One archive."""
    return Artifact(
        name=f"image-{component.name}",
        version=component.version,
        source=archive,
        sha256=sha256(archive),
        path=f"{IMAGES}/{archive.name}",
        executable=False,
        roles=MASTER,
    )


def libraries(archive: Path) -> Artifact:
    """The agent's Python dependencies."""
    digest = sha256(archive)
    return Artifact(
        name=AGENT_LIBRARIES,
        version=digest[:12],
        source=archive,
        sha256=digest,
        path=f"{LIBRARIES}/{digest}",
        executable=False,
        roles=EVERY,
    )


def sha256(path: Path) -> str:
    """The content's checksum."""
    with path.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest()
