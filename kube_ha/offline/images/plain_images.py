"""Container images made where no registry can be reached: from the releases' binaries and Debian's packages.

They are what the local cloud's masters have. No root is needed: packages are unpacked, nothing of them is run.
"""

import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from kube_ha.offline.images import container_images, debian_programs, netfilter
from kube_ha.offline.images.container_images import CERTIFICATES
from kube_ha.toolchain import cache, deb, debian_packages
from kube_ha.toolchain.image import oci
from kube_ha.toolchain.image.oci import File, Link
from kube_ha.toolchain.install import Installer

PURPOSE: Final = "images"

REVISION: Final = 2
"""Raise it when what goes into an image changes: archives are kept by name."""

LOADED: Final = ("usr/lib/*.so*", "usr/lib64/*.so*", "usr/lib/*-linux-gnu/*.so*", "usr/lib/*/xtables/*.so")
"""The loader, and what Debian's programs load."""


def build(references: Sequence[str], architecture: str, installer: Installer) -> dict[str, Path]:
    """Reference → the image's archive, made if it is not there.

    Raises:
        WayError: a binary or a package can be had in no way.
    """
    archives = {one: place(one, architecture) for one in references}
    if not all(archive.exists() for archive in archives.values()):
        with tempfile.TemporaryDirectory() as folder:
            root = unpacked(architecture, Path(folder), installer)
            binary = installer.for_machines(architecture)
            for component in container_images.components(root, references, netfilter_of(root), architecture, binary):
                write(component.image, archives[component.image.reference])
    return archives


def place(reference: str, architecture: str) -> Path:
    """The path of an image's archive."""
    return folder() / f"{name_of(reference)}-{version_of(reference)}-{architecture}-r{REVISION}-made-here.tar"


def unpacked(architecture: str, root: Path, installer: Installer) -> Path:
    """Debian's packages below a folder, with the certificates that their installation would put together."""
    with tempfile.TemporaryDirectory() as packages:
        files = debian_packages.fetch(architecture, PURPOSE, Path(packages), installer.fetcher, installer.substitutes)
        for package in files:
            deb.unpack(package, root)
    trusted = sorted((root / "usr/share/ca-certificates").rglob("*.crt"))
    (root / CERTIFICATES).parent.mkdir(parents=True, exist_ok=True)
    (root / CERTIFICATES).write_bytes(b"".join(path.read_bytes() for path in trusted))
    return root


def netfilter_of(root: Path) -> list[File | Link]:
    """The programs that kube-proxy starts, and every library there is: only a run could tell which of them it loads."""
    paths = {path for pattern in (*netfilter.PROGRAMS, netfilter.PROTOCOLS, *LOADED) for path in root.glob(pattern)}
    return [
        *(entry(root, path) for path in sorted(paths)),
        *netfilter.LINKS,
        *(Link(path=name, target=f"usr/{name}") for name in debian_programs.MERGED),
    ]


def entry(root: Path, path: Path) -> File | Link:
    """A file or a link as an image has it."""
    name = str(path.relative_to(root))
    if path.is_symlink():
        return Link(path=name, target=str(path.readlink()))
    return File(path=name, source=path, executable=True)


def write(image: oci.Image, archive: Path) -> None:
    """An archive that appears complete."""
    archive.parent.mkdir(parents=True, exist_ok=True)
    fresh = archive.with_suffix(".new")
    oci.write(image, fresh)
    fresh.replace(archive)


def folder() -> Path:
    """The folder of image archives."""
    return cache.root() / "images"


def name_of(reference: str) -> str:
    """The image's short name."""
    return reference.rpartition("/")[2].partition(":")[0]


def version_of(reference: str) -> str:
    """Without a leading v."""
    return reference.rpartition(":")[2].removeprefix("v")
