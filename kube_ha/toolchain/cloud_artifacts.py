"""Everything that the machines of a cloud fetch at boot: got when it is first asked for, on any desk, without root.

`python -m kube_ha.toolchain.cloud_artifacts aws` does ahead of time what the program does by itself.
"""

import argparse
import hashlib
import json
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from kube_ha.offline.images import cloud_controller
from kube_ha.offline.images.plain_images import name_of
from kube_ha.releases import NEWEST
from kube_ha.toolchain import (
    artifacts,
    cache,
    cloud_images,
    cloud_libraries,
    debian_lock,
    debian_packages,
    store,
    versions,
)
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.image import catalogue
from kube_ha.toolchain.image.stage import identity
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.progress import complain, console, say
from kube_ha.toolchain.substitutes import Substitutes
from kube_ha.toolchain.way_error import WayError

FORMAT: Final = 2
"""Raised when the same versions are made into other files."""

ARCHITECTURES: Final = ("amd64", "arm64")


def provide(cloud: str, architecture: str, *, substitutes: bool = False, download: bool = True) -> tuple[Artifact, ...]:
    """Return the files that machines of an architecture need, and download the missing ones.

    Official files are the same on every workstation. With `substitutes`, unreachable files are built here.
    With `download=False`, the result is `planned()` unless the cache has all files.

    Raises:
        WayError: a download failed, or its host is unreachable and substitutes are not allowed.
    """
    installer = Installer(substitutes=Substitutes(allowed=substitutes))
    found = described(cloud, architecture, installer)
    if found is None and not download:
        return planned(cloud)
    if found is None:
        with store.lock(lambda who: say(f"waiting for {who}, which is installing tools …")):
            # The lock's last holder may have got it all.
            found = described(cloud, architecture, installer) or get(cloud, architecture, installer)
    installer.substitutes.announce()
    return found


def planned(cloud: str) -> tuple[Artifact, ...]:
    """Return the files that `get` returns, in its order, without sources and checksums."""
    pulled = [one for one in cloud_images.of_release(versions.chosen.get()) if cloud_images.CONTROLLERS not in one]
    images = [*(one for one in pulled if one not in cloud_images.NEVER_BUILT), *cloud_images.NEVER_BUILT]

    def image(name: str) -> Artifact:
        return artifacts.planned(f"image-{name}", f"{catalogue.IMAGES}/{name}.tar", catalogue.MASTER)

    return (
        *(
            artifacts.planned(name, f"{catalogue.BINARIES}/{name}", roles, executable=True)
            for tool, roles in catalogue.ROLES.items()
            for name in versions.tool(tool).binaries
        ),
        *(
            artifacts.planned(f"cni-{name}", f"{catalogue.CNI_PLUGINS}/{name}", catalogue.MASTER, executable=True)
            for name in versions.tool("cni-plugins").binaries
        ),
        *(image(name_of(reference)) for reference in images),
        artifacts.planned(debian_packages.NAME, debian_packages.PATH, debian_packages.ROLES),
        image(cloud_controller.TOOLS[cloud]),
        artifacts.planned(f"agent-libraries-{cloud}", catalogue.LIBRARIES, cloud_libraries.ROLES),
    )


def get(cloud: str, architecture: str, installer: Installer) -> tuple[Artifact, ...]:
    """Get the missing files and write their description. The caller holds the cache's lock."""
    binary = installer.for_machines(architecture)
    # Not every workstation can build runc, so it comes first and fails before the long builds.
    binary("runc")
    found = (
        *catalogue.binaries(binary),
        *cloud_images.build(architecture, installer),
        debian_packages.build(architecture, installer.fetcher, installer.substitutes),
        cloud_controller.build(cloud, architecture, installer),
        cloud_libraries.build(cloud, architecture),
    )
    describe(cloud, architecture, found, installer.substitutes.origins)
    return found


def described(cloud: str, architecture: str, installer: Installer) -> tuple[Artifact, ...] | None:
    """Return the artifacts of an earlier run if this run may use them, without reading a gigabyte of files again."""
    try:
        content = json.loads(place(cloud, architecture).read_text())
        found = tuple(artifacts.parsed(one) for one in content["artifacts"])
        same = content["inputs"] == inputs(cloud, architecture) and content["files"] == identities(found)
        unreachable = content["unreachable"]
    except (OSError, ValueError, KeyError, TypeError):
        return None
    if not same or (unreachable and not installer.substitutes.allowed):
        return None
    if any(map(installer.fetcher.is_online, unreachable)):
        return None
    installer.substitutes.origins.update(unreachable)
    return found


def describe(cloud: str, architecture: str, found: Sequence[Artifact], unreachable: Iterable[str] = ()) -> None:
    """Record the artifacts, and the official hosts whose files are substituted among them."""
    artifacts.write(
        place(cloud, architecture),
        found,
        inputs=inputs(cloud, architecture),
        files=identities(found),
        unreachable=sorted(unreachable),
    )


def identities(found: Iterable[Artifact]) -> list[list[str | int]]:
    """A cheap substitute for the content of all files."""
    return [list(identity(artifact.source)) for artifact in found]


def place(cloud: str, architecture: str) -> Path:
    """The path of the description."""
    release = versions.chosen.get()
    other = "" if release == NEWEST else f"-{release.label}"
    return cache.root() / "machines" / f"{cloud}-{architecture}{other}.json"


def inputs(cloud: str, architecture: str) -> str:
    """Changes with every version that goes into the files."""
    tools = [versions.tool(name) for name in (*catalogue.ROLES, "cni-plugins", cloud_controller.TOOLS[cloud])]
    said = (
        FORMAT,
        [(tool.name, tool.version, tool.revision) for tool in tools],
        sorted((one, cloud_images.DIGESTS[one]) for one in cloud_images.of_release(versions.chosen.get())),
        cloud_images.NEVER_BUILT,
        (debian_lock.FOLDER / architecture).read_text(),
        cloud_libraries.requirements(cloud),
    )
    return hashlib.sha256(json.dumps(said).encode()).hexdigest()


def main(arguments: Sequence[str]) -> int:
    """Get them and say where they are; the exit status."""
    parser = argparse.ArgumentParser(prog="python -m kube_ha.toolchain.cloud_artifacts", description=__doc__)
    parser.add_argument("cloud", choices=sorted(cloud_controller.TOOLS))
    parser.add_argument(
        "--architecture",
        choices=ARCHITECTURES,
        default=here().architecture,
        help="the machines' (default: %(default)s)",
    )
    options = parser.parse_args(arguments)
    try:
        # This only fills the cache. A stack takes substitutes from it only if the stack allows them.
        found = provide(options.cloud, options.architecture, substitutes=True)
    except WayError as error:
        complain(error)
        return 1
    size = sum(artifact.source.stat().st_size for artifact in found) >> 20
    print(f"{options.cloud}, {options.architecture}: {len(found)} files, {size} MiB, in {cache.root()}")
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        console.print("interrupted; run it again and it goes on where it stopped")
        sys.exit(130)
