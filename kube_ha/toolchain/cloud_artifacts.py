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
from kube_ha.toolchain.download import Fetcher
from kube_ha.toolchain.image import catalogue
from kube_ha.toolchain.image.stage import identity
from kube_ha.toolchain.install import for_machines
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.progress import complain, console, say
from kube_ha.toolchain.way_error import WayError

FORMAT: Final = 1
"""Raised when the same versions are made into other files."""

ARCHITECTURES: Final = ("amd64", "arm64")


def provide(cloud: str, architecture: str) -> tuple[Artifact, ...]:
    """The files that machines of an architecture need. The second time it is all there, and not even read.

    Raises:
        WayError: something can be had in no way; says what, and every way that was tried.
    """
    if found := described(cloud, architecture):
        return found
    with store.lock(lambda who: say(f"waiting for {who}, which is installing tools …")):
        # The lock's last holder may have got it all.
        return described(cloud, architecture) or get(cloud, architecture)


def get(cloud: str, architecture: str) -> tuple[Artifact, ...]:
    """Get what is missing, and describe all of it; the cache's lock is held."""
    fetcher = Fetcher()
    binary = for_machines(architecture, fetcher)
    # The only one that not every desk can build: whoever has no downloads is told before the others are built.
    binary("runc")
    found = (
        *catalogue.binaries(binary),
        *cloud_images.build(architecture, binary, fetcher),
        debian_packages.build(architecture, fetcher),
        cloud_controller.build(cloud, architecture, binary, fetcher),
        cloud_libraries.build(cloud, architecture),
    )
    describe(cloud, architecture, found)
    return found


def described(cloud: str, architecture: str) -> tuple[Artifact, ...] | None:
    """The artifacts for the versions of today, if every file is still as it was: a gigabyte is not read again."""
    try:
        content = json.loads(place(cloud, architecture).read_text())
        found = tuple(artifacts.parsed(one) for one in content["artifacts"])
        same = content["inputs"] == inputs(cloud, architecture) and content["files"] == identities(found)
    except (OSError, ValueError, KeyError, TypeError):
        return None
    return found if same else None


def describe(cloud: str, architecture: str, found: Sequence[Artifact]) -> None:
    """Remember what was got."""
    artifacts.write(place(cloud, architecture), found, inputs=inputs(cloud, architecture), files=identities(found))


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
        found = provide(options.cloud, options.architecture)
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
