"""Prepare the files that a cloud's machines fetch at boot. This works on any workstation and does not need root.

The Pulumi program does this on first use. `kube-ha cloud-tools` does it in advance.
"""

import argparse
import hashlib
import json
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from kube_ha.releases import NEWEST
from kube_ha.toolchain import cache
from kube_ha.toolchain.debian import debian_lock, debian_packages
from kube_ha.toolchain.downloads import pins
from kube_ha.toolchain.image import catalogue
from kube_ha.toolchain.image.stage import file_identity
from kube_ha.toolchain.machines import artifacts, cloud_controller, cloud_images, cloud_libraries
from kube_ha.toolchain.machines.artifacts import Artifact
from kube_ha.toolchain.machines.cloud_images import short_name
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.progress import console, print_error, print_info
from kube_ha.toolchain.tools import store, versions
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.substitutes import Substitutes

FORMAT: Final = 3
"""Version number that is part of the cache key of the files for cloud machines.

Increment it when a change to kube-ha's code alters these files. kube-ha then prepares the files again.
"""

ARCHITECTURES: Final = ("amd64", "arm64")


def provide(
    cloud: str, architecture: str, *, substitutes: bool = False, download: bool = True, is_mocked: bool = False
) -> tuple[Artifact, ...]:
    """Return the files that a cloud's machines need at boot. Download the files that are not cached.

    Args:
        substitutes: Whether to build a file locally if its download host is unreachable.
        download: Whether to download missing files. If false, an incomplete cache results in placeholders for all
            files.
        is_mocked: Whether to return placeholders without reading the cache or using the network.

    Raises:
        InstallMethodError: A file could be neither downloaded nor built.
    """
    if is_mocked:
        return planned(cloud)
    installer = Installer(substitutes=Substitutes(allowed=substitutes))
    files = read_manifest(cloud, architecture, installer)
    if files is None and not download:
        return planned(cloud)
    if files is None:
        with store.lock(lambda holder: print_info(f"waiting for {holder}, which is installing tools …")):
            # The previous holder of the lock may have fetched the files already.
            files = read_manifest(cloud, architecture, installer) or fetch_all(cloud, architecture, installer)
    installer.substitutes.announce()
    return files


def planned(cloud: str) -> tuple[Artifact, ...]:
    """Return a placeholder for each file that a cloud's machines need, for the preview of a new stack.

    Placeholders have no source path or checksum. They must be in the same order as the real files that `fetch_all`
    returns.
    """
    pulled = [
        image_ref
        for image_ref in cloud_images.release_images(versions.selected_release.get())
        if cloud_images.CONTROLLERS not in image_ref
    ]
    images = [
        *(image_ref for image_ref in pulled if image_ref not in cloud_images.NEVER_BUILT),
        *cloud_images.NEVER_BUILT,
    ]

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
        *(image(short_name(reference)) for reference in images),
        artifacts.planned(debian_packages.NAME, debian_packages.PATH, debian_packages.ROLES),
        image(cloud_controller.TOOLS[cloud]),
        artifacts.planned(f"agent-libraries-{cloud}", catalogue.LIBRARIES, cloud_libraries.ROLES),
    )


def fetch_all(cloud: str, architecture: str, installer: Installer) -> tuple[Artifact, ...]:
    """Download or build all files that a cloud's machines need, and return them.

    The list of files is also saved for later runs. The caller must hold the tool cache's lock.
    """
    binary = installer.for_machines(architecture)
    # Some workstations cannot build runc. Get it first, so that a failure comes before the long builds.
    binary("runc")
    files = (
        *catalogue.binary_artifacts(binary),
        *cloud_images.build(architecture, installer),
        debian_packages.build(architecture, installer.fetcher, installer.substitutes),
        cloud_controller.build(cloud, architecture, installer),
        cloud_libraries.build(cloud, architecture),
    )
    write_manifest(cloud, architecture, files, installer.substitutes.origins)
    return files


def read_manifest(cloud: str, architecture: str, installer: Installer) -> tuple[Artifact, ...] | None:
    """Return the saved list of the files that a cloud's machines need. Return None if the list is missing or outdated.

    With this list, the checksums of a gigabyte of files need not be computed again.
    """
    try:
        content = json.loads(manifest_path(cloud, architecture).read_text())
        files = tuple(artifacts.parse_artifact(item) for item in content["artifacts"])
        is_current = content["inputs"] == inputs_hash(cloud, architecture) and content["files"] == file_identities(
            files
        )
        unreachable = content["unreachable"]
    except OSError, ValueError, KeyError, TypeError:
        return None
    if not is_current or (unreachable and not installer.substitutes.allowed):
        return None
    if any(map(installer.fetcher.is_online, unreachable)):
        return None
    installer.substitutes.origins.update(unreachable)
    return files


def write_manifest(cloud: str, architecture: str, files: Sequence[Artifact], unreachable: Iterable[str] = ()) -> None:
    """Save the list of files for a cloud's machines, so that later runs can reuse it.

    `unreachable` lists the download hosts that did not respond. Files from these hosts were built locally or left out.
    """
    artifacts.write(
        manifest_path(cloud, architecture),
        files,
        inputs=inputs_hash(cloud, architecture),
        files=file_identities(files),
        unreachable=sorted(unreachable),
    )


def file_identities(files: Iterable[Artifact]) -> list[list[str | int]]:
    """Return the path, size and modification time of each file, to detect changes without reading the files."""
    return [list(file_identity(artifact.source)) for artifact in files]


def manifest_path(cloud: str, architecture: str) -> Path:
    release = versions.selected_release.get()
    suffix = "" if release == NEWEST else f"-{release.label}"
    return cache.root() / "machines" / f"{cloud}-{architecture}{suffix}.json"


def debian_suites(cloud: str) -> Sequence[str]:
    """Return the Debian releases whose packages a platform gets. Only a cloud's machines boot from either release."""
    return debian_lock.SUITES if cloud in cloud_controller.TOOLS else (debian_lock.SUITE,)


def inputs_hash(cloud: str, architecture: str) -> str:
    # A platform without a cloud controller manager has no cloud disks either.
    own_tool = cloud_controller.TOOLS.get(cloud, "local-path-provisioner")
    tools = [versions.tool(name) for name in (*catalogue.ROLES, "cni-plugins", own_tool)]
    hashed_inputs = (
        FORMAT,
        [(tool.name, tool.version, tool.revision) for tool in tools],
        sorted(
            (reference, pins.known(reference, cloud_images.DIGESTS))
            for reference in cloud_images.release_images(versions.selected_release.get())
        ),
        cloud_images.NEVER_BUILT,
        [debian_lock.text(architecture, suite) for suite in debian_suites(cloud)],
        cloud_libraries.requirements(cloud),
        cloud_libraries.PYTHONS,
    )
    return hashlib.sha256(json.dumps(hashed_inputs).encode()).hexdigest()


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m kube_ha.toolchain.machines.cloud_artifacts", description=__doc__)
    parser.add_argument("cloud", choices=sorted(cloud_controller.TOOLS))
    parser.add_argument(
        "--architecture",
        choices=ARCHITECTURES,
        default=host_platform().architecture,
        help="CPU architecture of the machines (default: %(default)s)",
    )
    options = parser.parse_args(arguments)
    try:
        # This only fills the cache. A stack uses cached substitutes only if its settings allow them.
        files = provide(options.cloud, options.architecture, substitutes=True)
    except InstallMethodError as error:
        print_error(error)
        return 1
    size = sum(artifact.source.stat().st_size for artifact in files) >> 20
    print(
        f"{len(files)} files ({size} MiB) for {options.architecture} machines on {options.cloud} are ready in"
        f" {cache.root()}"
    )
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        console.print("interrupted. Run the command again to resume")
        sys.exit(130)
