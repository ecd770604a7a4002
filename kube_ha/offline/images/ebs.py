"""The EBS CSI driver and its sidecars as container images, for rehearsals whose machines reach no registry.

They are built from their projects' own sources, under the names that a cluster asks for. The driver is the newest that
Go 1.26 builds and whose sources can be had, not the release that a cloud's cluster gets; both take the same options.
"""

from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes import ebs
from kube_ha.offline.images import debian_programs, plain_images
from kube_ha.offline.images.container_images import CERTIFICATES, program
from kube_ha.toolchain import cloud_artifacts, store
from kube_ha.toolchain.image import oci
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.progress import say
from kube_ha.toolchain.tool import GoModules, Match, Tool

DRIVER: Final = "aws-ebs-csi-driver"
VERSION: Final = "1.63.0"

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
    ways=(GoModules(module=DRIVER, packages=PACKAGES),),
    machines=here(),
)

CALLED: Final = (
    "usr/bin/lsblk", "usr/bin/mount", "usr/bin/umount", "usr/sbin/blkid", "usr/sbin/blockdev", "usr/sbin/fsck",
    "usr/sbin/fsck.ext4", "usr/sbin/mkfs.ext4", "usr/sbin/resize2fs",
)  # fmt: skip
"""The programs that the driver calls to format, check, mount and grow volumes."""


def build(root: Path) -> list[Path]:
    """Return the archives of the images, and build them if they are missing. `root` is a Debian with the programs.

    The result is empty if the official images were pulled: machines then get those from the stack's bucket.

    Raises:
        WayError: one can be had in no way.
    """
    provided = cloud_artifacts.provide("aws", here().architecture, substitutes=True)
    if any(artifact.name == f"image-{DRIVER}" for artifact in provided):
        return []
    references = {DRIVER: ebs.DRIVER_IMAGE, **ebs.SIDECARS}
    archives = {name: plain_images.place(f"{name}:{VERSION}", here().architecture) for name in references}
    if not all(archive.exists() for archive in archives.values()):
        with store.lock(lambda who: say(f"waiting for {who}, which is installing tools …")):
            binaries = Installer().install(TOOL).binaries
        for name, archive in archives.items():
            plain_images.write(image(name, references[name], binaries[name], root), archive)
    return list(archives.values())


def image(name: str, reference: str, binary: Path, root: Path) -> oci.Image:
    """A program; the driver also has those that it calls, and whom it trusts when it asks AWS."""
    path = f"usr/bin/{name}"
    content: list[oci.File | oci.Link] = [program(path, binary)]
    if name == DRIVER:
        content += debian_programs.content(root, CALLED)
        content.append(oci.File(path=CERTIFICATES, source=root / CERTIFICATES))
    return oci.Image(
        reference=reference, architecture=here().architecture, entrypoint=(f"/{path}",), content=tuple(content)
    )
