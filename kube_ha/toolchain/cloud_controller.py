"""Provide a cloud controller manager image as a separate artifact for that cloud's control plane nodes.

The local cloud has no cloud controller manager, so the local machine image does not include it.
"""

import sys
from pathlib import Path
from typing import Final

from kube_ha.toolchain import cloud_images, offline_package
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.fetcher import UnreachableError
from kube_ha.toolchain.image import oci
from kube_ha.toolchain.image.container_images import CERTIFICATES, UNPRIVILEGED, executable_file
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tool import Tool
from kube_ha.toolchain.versions import tool

TOOLS: Final = {"aws": "aws-cloud-controller-manager"}
"""Tool name in the version table, by cloud."""

REPOSITORIES: Final = {"aws": "registry.k8s.io/provider-aws/cloud-controller-manager"}
"""Official image repository, by cloud."""


def build(cloud: str, architecture: str = "", installer: Installer | None = None) -> Artifact:
    """Return the image for an architecture (default: the host's). Pull or build the image if it is missing.

    Raises:
        InstallMethodError: The pull failed, or the registry is unreachable and substitutes are not allowed.
    """
    architecture, installer = architecture or host_platform().architecture, installer or Installer()
    reference = f"{REPOSITORIES[cloud]}:v{controller_tool(cloud).version}"
    try:
        archive = cloud_images.pull_official(reference, architecture, installer.fetcher)
    except UnreachableError as error:
        installer.substitutes.permit(f"the image {reference}", error)
        offline_package.require(f"cannot download the image {reference}: {error}")
        from kube_ha.offline.images import plain_images  # noqa: PLC0415 - optional package

        archive = plain_images.build_controller(cloud, reference, architecture, installer)
    return cloud_images.artifact(reference, archive, TOOLS[cloud])


def image(cloud: str, binary: Path, certificates: Path, architecture: str) -> oci.Image:
    """Return an image with the controller binary and the CA bundle for calls to the cloud API."""
    path = f"usr/local/bin/{TOOLS[cloud]}"
    return oci.Image(
        reference=f"{REPOSITORIES[cloud]}:v{controller_tool(cloud).version}",
        architecture=architecture,
        entrypoint=(f"/{path}",),
        content=(executable_file(path, binary), oci.File(path=CERTIFICATES, source=certificates)),
        user=UNPRIVILEGED,
    )


def controller_tool(cloud: str) -> Tool:
    return tool(TOOLS[cloud])


if __name__ == "__main__":
    for name in sys.argv[1:] or TOOLS:
        print(build(name).source)
