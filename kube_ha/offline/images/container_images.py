"""The container images of a control plane, under the names that kubeadm asks for.

They are made here from the same sources as the official ones (the binaries of the table of versions), not pulled: an
archive is then a file with a sha256 like every other artifact, a machine boots without a registry, and they exist where
no registry can be reached. Differences: no shell, no package database; the sandbox's process is catatonit, the one
that Podman uses for it; kube-proxy's nft comes from the machine's own Debian.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.releases import RELEASES
from kube_ha.toolchain import add_ons, cache, versions
from kube_ha.toolchain.image.command import ImageError, run
from kube_ha.toolchain.image.oci import File, Image, Link

PAUSE: Final = "3.10.2"
"""The version whose name the sandbox's image has: kubeadm 1.37 and containerd 2.4 ask for it."""

CERTIFICATES: Final = "etc/ssl/certs/ca-certificates.crt"

UNPRIVILEGED: Final = "65532:65532"
"""The user of CoreDNS's official image."""

ADD_ONS: Final = (
    f"registry.k8s.io/networking/kube-network-policies:v{add_ons.NETWORK_POLICIES}",
    f"registry.k8s.io/metrics-server/metrics-server:v{add_ons.METRICS_SERVER}",
)
"""Those that kubeadm does not ask for."""

CONTROL_PLANE: Final = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")


@dataclass(frozen=True)
class Component:
    """A container image, its short name and its version."""

    name: str
    version: str
    image: Image


def components(
    root: Path,
    references: Sequence[str],
    netfilter: Sequence[File | Link],
    architecture: str,
    binary: Callable[[str], Path] = cache.binary,
) -> list[Component]:
    """All images; `root` is the machines' root file system, `references` what they are called, `netfilter` what
    kube-proxy starts, `binary` where a program is.

    Raises:
        MissingToolError: a binary has not been installed.
        ImageError: an image has no name.
    """

    def component(
        name: str, version: str, entrypoint: Sequence[str], *content: File | Link, user: str = ""
    ) -> Component:
        return Component(
            name,
            version,
            Image(
                reference=called(name, references),
                architecture=architecture,
                entrypoint=tuple(entrypoint),
                content=content,
                user=user,
            ),
        )

    def kubernetes(name: str, *more: File | Link) -> Component:
        path = f"usr/local/bin/{name}"
        return component(name, versions.chosen.get().kubernetes, (f"/{path}",), program(path, binary(name)), *more)

    return [
        *(kubernetes(name) for name in CONTROL_PLANE),
        kubernetes("kube-proxy", *netfilter),
        component(
            "coredns",
            versions.chosen.get().coredns,
            ("/coredns",),
            program("coredns", binary("coredns")),
            File(path=CERTIFICATES, source=root / CERTIFICATES),
            user=UNPRIVILEGED,
        ),
        component(
            "kube-network-policies",
            add_ons.NETWORK_POLICIES,
            ("/bin/netpol",),
            program("bin/netpol", binary("kube-network-policies")),
        ),
        component(
            "metrics-server",
            add_ons.METRICS_SERVER,
            ("/metrics-server",),
            program("metrics-server", binary("metrics-server")),
            user=UNPRIVILEGED,
        ),
        component("pause", PAUSE, ("/catatonit", "-P"), program("catatonit", root / "usr/bin/catatonit")),
    ]


def sources() -> list[Path]:
    """The binaries that go into images.

    Raises:
        MissingToolError: one has not been installed.
    """
    added = [binary for tool in add_ons.TOOLS for binary in tool.binaries]
    return [cache.binary(name) for name in (*CONTROL_PLANE, "kube-proxy", "coredns", *added)]


def asked_by_kubeadm() -> list[str]:
    """References of the images that kubeadm asks for: the tags are those that Kubernetes was released with."""
    version = f"--kubernetes-version=v{versions.chosen.get().kubernetes}"
    listed = run(cache.binary("kubeadm"), "config", "images", "list", version)
    return re.findall(r"^\S+/\S+:\S+$", listed, re.MULTILINE)


def aliases(references: Sequence[str]) -> dict[str, str]:
    """kube-proxy and CoreDNS of the other releases → the image that runs in their place.

    In an upgrade a worker is of one version and these add-ons are of the other, and there may be no registry to ask.
    """
    found = {}
    for release in RELEASES:
        for name, version in (("kube-proxy", release.kubernetes), ("coredns", release.coredns)):
            own = called(name, references)
            found[f"{own.rpartition(':')[0]}:v{version}"] = own
    return {alias: own for alias, own in found.items() if alias != own}


def called(name: str, references: Sequence[str]) -> str:
    """The reference of the image `name`."""
    found = next((reference for reference in references if f"/{name}:" in reference), None)
    if found is None:
        raise ImageError(f"{name}: kubeadm config images list names no such image, only {', '.join(references)}")
    return found


def program(path: str, source: Path) -> File:
    """An executable file."""
    return File(path=path, source=source, executable=True)
