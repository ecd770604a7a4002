"""Build images of the EBS CSI driver and its sidecars, for emulated runs that cannot reach a registry.

The images are built from upstream sources and get the names that the cluster expects.
"""

from pathlib import Path
from typing import Final

from kube_ha.node.addons import ebs
from kube_ha.offline.images import plain_images
from kube_ha.toolchain.image import debian_programs, oci
from kube_ha.toolchain.image.container_images import CERTIFICATES, executable_file
from kube_ha.toolchain.machines import cloud_artifacts
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.progress import print_info
from kube_ha.toolchain.tools import store
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.tool import GoModules, Match, Tool

DRIVER: Final = "aws-ebs-csi-driver"
VERSION: Final = "1.68.1"

PACKAGES: Final = {
    DRIVER: f"github.com/kubernetes-sigs/{DRIVER}/cmd",
    "csi-provisioner": "github.com/kubernetes-csi/external-provisioner/v6/cmd/csi-provisioner",
    "csi-attacher": "github.com/kubernetes-csi/external-attacher/v4/cmd/csi-attacher",
    "csi-resizer": "github.com/kubernetes-csi/external-resizer/v2/cmd/csi-resizer",
    "csi-node-driver-registrar": "github.com/kubernetes-csi/node-driver-registrar/cmd/csi-node-driver-registrar",
}

TOOL: Final = Tool(
    name=DRIVER,
    version=VERSION,
    binaries={name: name for name in PACKAGES},
    match=Match.NEVER,
    install_methods=(GoModules(module=DRIVER, packages=PACKAGES),),
    machines=host_platform(),
)

HELPER_PROGRAMS: Final = (
    "usr/bin/lsblk", "usr/bin/mount", "usr/bin/umount", "usr/sbin/blkid", "usr/sbin/blockdev", "usr/sbin/fsck",
    "usr/sbin/fsck.ext4", "usr/sbin/mkfs.ext4", "usr/sbin/resize2fs",
)  # fmt: skip
"""The programs that the driver calls to format, check, mount and grow volumes."""


def build(root: Path) -> list[Path]:
    """Build any missing image archives of the EBS driver and its sidecars, and return the paths of all of them.

    If the official images can be pulled, build nothing and return an empty list. Machines then download those images
    from the stack's bucket.

    `root` is a directory of unpacked Debian packages. It contains the driver's helper programs.

    Raises:
        InstallMethodError: An image can be neither pulled nor built.
    """
    provided = cloud_artifacts.provide("aws", host_platform().architecture, substitutes=True)
    if any(artifact.name == f"image-{DRIVER}" for artifact in provided):
        return []
    references = {DRIVER: ebs.DRIVER_IMAGE, **ebs.SIDECARS}
    archives = {
        name: plain_images.archive_path(f"{name}:{VERSION}", host_platform().architecture) for name in references
    }
    if not all(archive.exists() for archive in archives.values()):
        with store.lock(lambda holder: print_info(f"waiting for {holder}, which is installing tools …")):
            binaries = Installer().install(TOOL).binaries
        for name, archive in archives.items():
            plain_images.write(image(name, references[name], binaries[name], root), archive)
    return list(archives.values())


def image(name: str, reference: str, binary: Path, root: Path) -> oci.Image:
    """Return the image for one binary. The driver image also gets its helper programs and the CA bundle for AWS."""
    path = f"usr/bin/{name}"
    content: list[oci.File | oci.Link] = [executable_file(path, binary)]
    if name == DRIVER:
        content += debian_programs.content(root, HELPER_PROGRAMS)
        content.append(oci.File(path=CERTIFICATES, source=root / CERTIFICATES))
    return oci.Image(
        reference=reference, architecture=host_platform().architecture, entrypoint=(f"/{path}",), content=tuple(content)
    )
