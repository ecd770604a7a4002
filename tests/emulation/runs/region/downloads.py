"""Provide local substitutes for the container images that real machines pull, and for Debian's mirror."""

import tarfile
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from kube_ha.cli.acceptance import application
from kube_ha.local.linux.commands import CommandError
from kube_ha.offline.images import ebs, plain_images
from kube_ha.platforms.registry import Cloud
from kube_ha.toolchain.debian import debian_packages
from kube_ha.toolchain.image import debian_programs, oci, stock
from kube_ha.toolchain.image.machine_root import link_or_copy
from kube_ha.toolchain.machines import cloud_artifacts
from kube_ha.toolchain.platforms import host_platform
from tests.emulation.providers.aws import debian_images
from tests.emulation.runs.region.machine import Machine

FOLDER: Final = "srv/world"
SOURCE: Final = "etc/apt/sources.list.d/world.list"
PAUSE_SECONDS: Final = 0.5
SOCKET: Final = "run/containerd/containerd.sock"
CTR: Final = ("/opt/kube-ha/bin/ctr", "--namespace=k8s.io", "images", "import", "--local")

SHELL_PROGRAMS: Final = ("usr/bin/sh", "usr/bin/cat", "usr/bin/sleep", "usr/bin/sync")
"""The programs that the test application uses from its image."""


@cache
def images() -> list[Path]:
    """Return the archives of the images that real machines would pull. Build the missing archives."""
    root, architecture = stock.build() / "root", host_platform().architecture
    shell = plain_images.archive_path(application.IMAGE, architecture)
    if not shell.exists():
        content = tuple(debian_programs.content(root, SHELL_PROGRAMS))
        image = oci.Image(reference=application.IMAGE, architecture=architecture, entrypoint=("sh",), content=content)
        plain_images.write(image, shell)
    return [*ebs.build(root), shell]


def provide(machine: Machine, images: Sequence[Path], *, has_mirror: bool) -> None:
    """Copy the image archives to a machine, and import the images once containerd runs.

    Import errors are ignored, because the machine may stop before the import.
    """
    folder = machine.disk.root / FOLDER
    folder.mkdir(parents=True)
    if has_mirror and machine.instance.worker:
        add_apt_repository(machine)
    for archive in images:
        link_or_copy(archive, folder / archive.name)
    while machine.container.poll() is None and not has_containerd_socket(machine):
        time.sleep(PAUSE_SECONDS)
    with suppress(CommandError):
        for archive in images:
            machine.run(*CTR, f"/{FOLDER}/{archive.name}")


def add_apt_repository(machine: Machine) -> None:
    """Add a local APT repository to a machine's disk, before cloud-init installs packages."""
    provided = cloud_artifacts.provide(Cloud.AWS, host_platform().architecture, substitutes=True)
    with tarfile.open(next(file.source for file in provided if file.name == debian_packages.NAME)) as archive:
        # Debian 12's Python does not accept the `filter` argument.
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(machine.disk.root / FOLDER)  # noqa: S202 - kube-ha built this archive
    suite = debian_images.suite_of(machine.instance.image)
    folder = f"{FOLDER}/{suite}" if (machine.disk.root / FOLDER / suite).is_dir() else FOLDER
    (machine.disk.root / SOURCE).write_text(f"deb [trusted=yes] file:/{folder} ./\n")


def has_containerd_socket(machine: Machine) -> bool:
    return Path(f"/proc/{machine.init.pid}/root", SOCKET).exists()
