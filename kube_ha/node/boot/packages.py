"""The `packages` step: install missing Debian packages from a downloaded archive of an APT repository.

No package mirror is needed.
"""

from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import sha256_of, write
from kube_ha.node.base.machine import Artifact, Machine
from kube_ha.node.base.step import Context, Step, StepError
from kube_ha.node.boot import apt_archive
from kube_ha.node.boot.apt_archive import FOLDER, PACKAGE_LIST, TIMEOUT_SECONDS  # noqa: F401 - released names

MASKED_SERVICES: Final = ("haproxy.service",)
"""systemd services to mask, so that installing their Debian packages does not start them. The agent runs these programs
with its own units.
"""


class Packages(Step):
    """Agent step that installs the Debian packages of each downloaded archive once. It never upgrades an installed
    package.
    """

    name = "packages"

    def applies(self, machine: Machine) -> bool:
        return bool(archives(machine))

    def run(self, context: Context) -> None:
        for service in MASKED_SERVICES:
            mask(context.paths.units / service)
        for artifact in archives(context.machine):
            archive = context.paths.root / artifact.path.lstrip("/")
            marker = context.paths.state / "packages" / artifact.name
            digest = sha256_of(archive).encode()
            if marker.is_file() and marker.read_bytes() == digest:
                continue
            if installed := install(archive, archive.with_suffix("")):
                context.log(self.name, f"installed {', '.join(installed)}")
            write(marker, digest)


def archives(machine: Machine) -> list[Artifact]:
    return [artifact for artifact in machine.artifacts if artifact.path.startswith(FOLDER)]


def mask(unit: Path) -> None:
    if not unit.is_symlink():
        unit.parent.mkdir(parents=True, exist_ok=True)
        unit.symlink_to("/dev/null")


install: Final = partial(apt_archive.install, error=StepError)
run: Final = partial(apt_archive.run, StepError)
