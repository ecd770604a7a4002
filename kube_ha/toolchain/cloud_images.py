"""Official container images for a cloud's machines. All are pinned by digest, except those of the EBS CSI driver.

A stack can allow building the images on the workstation when the registry is unreachable (plain_images.py). Such a
build leaves out the EBS CSI driver and cluster-autoscaler.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes import autoscaler, ebs
from kube_ha.releases import Release
from kube_ha.toolchain import add_ons, cache, offline_package, versions
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.fetcher import Fetcher, UnreachableError
from kube_ha.toolchain.image import catalogue, container_images
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import step
from kube_ha.toolchain.registry import Registry

REGISTRY: Final = "registry.k8s.io"

DIGESTS: Final[Mapping[str, str]] = {
    f"{REGISTRY}/kube-apiserver:v1.37.2": "3e563afb5cb5b72a10bac7012698dd09f5a42bde7d22de8d7d3c12e654df86b4",
    f"{REGISTRY}/kube-controller-manager:v1.37.2": "28e62daf706ed815a8bd1dd27b03294ba09421b2e1674e9a83bbac38e24ceb0c",
    f"{REGISTRY}/kube-scheduler:v1.37.2": "028c847fc321b8a7f9787f7b1c0840f832d6b68439be2e5c09279ffb14203d6b",
    f"{REGISTRY}/kube-proxy:v1.37.2": "b2e075697d7ab4f0878775dff9e5dccf818b67644437175210ce72fc1ec70551",
    f"{REGISTRY}/coredns/coredns:v1.14.6": "900f9c109f7a33545d3c811516e8376df9019147b750f5ce3e254468769176ea",
    f"{REGISTRY}/kube-apiserver:v1.36.4": "cfcdb01653308b975d589b528bfafe54011dfae925d85059177d95963a622748",
    f"{REGISTRY}/kube-controller-manager:v1.36.4": "232878d552ad5395562c8a9091a6c963f897ffbcf08f39be8f57ba8776bb3821",
    f"{REGISTRY}/kube-scheduler:v1.36.4": "7d84d58f091f16399673c87ccf579de50ac6ede39a2d6b82946c2dd5d7838ffc",
    f"{REGISTRY}/kube-proxy:v1.36.4": "b33fcdd8319290736e566f5fc2225ca07d3c2dfc025fb006342791aa31be4603",
    f"{REGISTRY}/coredns/coredns:v1.14.2": "e7e6440cfd1e919280958f5b5a6ab2b184d385bba774c12ad2a9e1e4183f90d9",
    f"{REGISTRY}/pause:3.10.2": "f548e0e8e3dc1896ca956272154dde3314e8cc4fde0a57577ee9fa1c63f5baf4",
    **{file.image: file.digest for file in (add_ons.NETWORK_POLICIES_IMAGE, add_ons.METRICS_SERVER_IMAGE)},
    f"{REGISTRY}/provider-aws/cloud-controller-manager:v1.37.0": (
        "af3cbf70e40471e334bacddb7f35bf7ade422bf2f23bc4b47513bea3f3ef1875"
    ),
    f"{REGISTRY}/provider-aws/cloud-controller-manager:v1.36.1": (
        "bea2cdab2bf136f7fe69ca1767c9cda2b28a6470bf908bda299ec34764fd7ed4"
    ),
    f"{REGISTRY}/autoscaling/cluster-autoscaler:v1.36.1": (
        "461388d03eb5b55db58941ee7a81d9a619dd15302b01cbab9f5a9946715994b4"
    ),
}
"""SHA-256 of each image's multi-architecture index, by image reference.

This covers kubeadm's images, the NetworkPolicy controller, metrics-server, the cloud controller managers and
cluster-autoscaler. The digests come from KubeOne (pkg/templates/images), the configurations of Talos and other
distributions, and Kubernetes' image promotions (kubernetes/k8s.io, registry.k8s.io/images).
"""

CONTROLLERS: Final = "cloud-controller-manager"

NEVER_BUILT: Final = (ebs.DRIVER_IMAGE, *ebs.SIDECARS.values(), autoscaler.IMAGE)
"""Add-on images that are not built locally when their registry is unreachable. A control plane runs without them, and
building them would delay the first `pulumi up`.
"""


def build(architecture: str, installer: Installer, add_on_images: Sequence[str] = NEVER_BUILT) -> list[Artifact]:
    """Return the container images for control plane nodes. Pull or build the images that are not cached.

    `add_on_images` are the images of a cloud's own add-ons.

    Raises:
        InstallMethodError: A pull failed, or the registry is unreachable and local builds are not allowed.
    """
    fetcher, substitutes = installer.fetcher, installer.substitutes
    references = [
        image
        for image in release_images(versions.selected_release.get())
        if CONTROLLERS not in image and image not in NEVER_BUILT
    ]
    try:
        archives = {reference: pull_official(reference, architecture, fetcher) for reference in references}
    except UnreachableError as error:
        substitutes.permit("the control plane's images", error)
        offline_package.require(f"cannot download the control plane's images: {error}")
        from kube_ha.offline.images import plain_images  # noqa: PLC0415 - optional package

        archives = plain_images.build(references, architecture, installer)
    for reference in add_on_images:
        try:
            archives[reference] = pull_official(reference, architecture, fetcher)
        except UnreachableError as error:
            # Machines then pull the image themselves.
            substitutes.permit(f"the image {reference}", error)
    return [artifact(reference, archive) for reference, archive in archives.items()]


def release_images(release: Release) -> list[str]:
    release_versions = {
        **dict.fromkeys(container_images.CONTROL_PLANE, release.kubernetes),
        "kube-proxy": release.kubernetes,
        "coredns": release.coredns,
        CONTROLLERS: release.aws_cloud_controller_manager,
    }
    return [
        image
        for image in DIGESTS
        if release_versions.get(short_name(image), image_version(image)) == image_version(image)
    ]


def pull_official(reference: str, architecture: str, fetcher: Fetcher) -> Path:
    """Return the archive of an official container image, and pull the image if it is not cached.

    An image without a pinned digest is pulled by tag.

    Raises:
        InstallMethodError: The registry is unreachable, or the image does not match its digest.
    """
    host, tag = reference.partition("/")[0], reference.rpartition(":")[2]
    digest = None if host == ebs.REGISTRY else DIGESTS[reference]
    archive = folder() / f"{short_name(reference)}-{architecture}-{digest[:16] if digest else tag}.tar"
    if not archive.exists():
        fetcher.reach_official(f"https://{host}")
        with (
            step(f"image {reference.removeprefix(f'{host}/')} for {architecture}"),
            cache.atomic_write(archive) as temp_file,
        ):
            digest_or_tag = f"sha256:{digest}" if digest else tag
            Registry(f"https://{host}", fetcher).pull(reference, digest_or_tag, architecture, temp_file)
    return archive


def artifact(reference: str, archive: Path, name: str = "") -> Artifact:
    """Describe a container image archive as an `Artifact`, so that control plane nodes can download it.

    `name` defaults to the last part of the image's repository name, such as `kube-proxy`.
    """
    name = name or short_name(reference)
    return Artifact(
        name=f"image-{name}",
        version=image_version(reference),
        source=archive,
        sha256=catalogue.sha256(archive),
        path=f"{catalogue.IMAGES}/{name}.tar",
        executable=False,
        roles=catalogue.MASTER,
    )


def folder() -> Path:
    return cache.root() / "images"


def short_name(reference: str) -> str:
    return reference.rpartition("/")[2].partition(":")[0]


def image_version(reference: str) -> str:
    """Return the image's tag without a leading "v"."""
    return reference.rpartition(":")[2].removeprefix("v")
