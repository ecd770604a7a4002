"""Builds the machine image and the artifacts, each step only when what goes into it has changed."""

import os
import platform
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from types import ModuleType
from typing import Final

from kube_ha.node.boot.bare_source import bare
from kube_ha.offline.images import container_images, debian_programs, local_path, netfilter
from kube_ha.offline.images.container_images import Component
from kube_ha.places import shipped
from kube_ha.releases import RELEASES
from kube_ha.toolchain import artifacts, cache, store, versions
from kube_ha.toolchain.artifacts import Artifact, Artifacts
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.image import boot, catalogue, debian, image_store, libraries, machine_root, oci, stage
from kube_ha.toolchain.image.command import ImageError
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import console, say
from kube_ha.toolchain.release_tools import of_release

IMPORTS: Final = re.compile(r"^(from|import) .*\n", re.MULTILINE)
LOCK_FILE: Final = shipped("requirements.lock")

ARCHITECTURES: Final = {"x86_64": "amd64", "aarch64": "arm64"}


def build() -> Artifacts:
    """Build what is missing and describe it in `<cache>/artifacts.json`.

    Raises:
        WayError: no root, or a step failed.
        MissingToolError: the toolchain has not been installed.
    """
    if built := there():
        return built
    check_root()
    with store.lock(lambda holder: console.print(f"waiting for {holder}, which holds {cache.root()}")):
        return stages()


def provide() -> Artifacts:
    """As `build`, with the tools of the chosen versions of Kubernetes and etcd, which are got first.

    Raises:
        WayError: no root, a tool can be had in no way, or a step failed.
    """
    if built := there():
        return built
    check_root()
    with store.lock(lambda holder: say(f"waiting for {holder}, which is installing tools …")):
        installer = Installer()
        for tool in of_release(versions.chosen.get()):
            if not tool.on_demand:
                installer.install(tool)
        return stages()


def there() -> Artifacts | None:
    """The build of today's versions, if it is complete; a running build is not waited for."""
    token = stage.looking.set(True)
    try:
        return stages()
    except (stage.NotBuiltError, MissingToolError):
        return None
    finally:
        stage.looking.reset(token)


def check_root() -> None:
    """Say early that whoever runs this can neither build an image nor run machines of it.

    Raises:
        ImageError: it is not root.
    """
    if os.geteuid() != 0:
        raise ImageError(
            "the machines of a local stack and their image need root (file systems, namespaces, mounts): run as root,"
            " or with sudo"
        )


def stages() -> Artifacts:
    """All stages, each built if it is not there."""
    bare = bare_debian()
    archives = image_archives(bare)
    dependencies = agent_libraries()

    def contents() -> list[Artifact]:
        return [
            *catalogue.binaries(),
            *catalogue.images(components(bare), archives),
            catalogue.libraries(dependencies / libraries.ARCHIVE),
        ]

    image = machine(bare, archives, dependencies, contents)
    built = described(image, contents)
    if not stage.looking.get():
        artifacts.forget()
        stage.remove(stage.outdated((bare.parent, archives, dependencies, image), stage.uses()))
    return built


def described(image: Path, contents: Callable[[], Sequence[Artifact]]) -> Artifacts:
    """The description of `image`, written unless it is there: checksums of a gigabyte take seconds."""
    try:
        found = artifacts.load()
    except artifacts.MissingArtifactsError:
        found = None
    if found is None or found.image != image:
        if stage.looking.get():
            raise stage.NotBuiltError("description")
        found = Artifacts(image=image, artifacts=tuple(contents()))
        artifacts.save(found)
    return found


def bare_debian() -> Path:
    """Debian with its packages, as they come."""
    inputs = {"machine": platform.machine(), "recipe": recipe(debian)}

    def bootstrap(folder: Path) -> None:
        debian.bootstrap(folder / "root")

    return stage.cached("debian", "machine image: Debian 12", inputs, bootstrap) / "root"


def image_archives(bare: Path) -> Path:
    """A folder with an archive per container image."""
    inputs = {
        "debian": bare.parent.name,
        "binaries": [stage.identity(path) for path in (*container_images.sources(), cache.binary("kubeadm"))],
        "recipe": recipe(container_images, debian_programs, local_path, netfilter, oci),
    }

    def write(folder: Path) -> None:
        for component in components(bare):
            oci.write(component.image, folder / f"{component.name}.tar")

    return stage.cached("archives", "machine image: container images", inputs, write)


def components(bare: Path) -> list[Component]:
    """The inputs of the container images."""
    references = [*container_images.asked_by_kubeadm(), *container_images.ADD_ONS]
    made = container_images.components(bare, references, netfilter.content(bare), architecture())
    return [*made, local_path.component(bare, architecture())]


def agent_libraries() -> Path:
    """A folder with the archive of the agent's dependencies."""
    requirements = libraries.locked(LOCK_FILE.read_text())
    inputs = {"requirements": requirements, "platform": libraries.PLATFORM, "recipe": recipe(libraries)}
    return stage.cached(
        "libraries",
        "machine image: libraries of the agent",
        inputs,
        lambda folder: libraries.write(requirements, folder / libraries.ARCHIVE),
    )


def machine(bare: Path, archives: Path, dependencies: Path, contents: Callable[[], Sequence[Artifact]]) -> Path:
    """The image's folder: the furnished root and containerd's store."""
    inputs = {
        "stages": [bare.parent.name, archives.name, dependencies.name],
        "binaries": [stage.identity(path) for path in catalogue.sources()],
        "releases": [[one.kubernetes, one.coredns] for one in RELEASES],
        "recipe": recipe(boot, catalogue, machine_root, image_store),
    }

    def furnish(folder: Path) -> None:
        aliases = container_images.aliases(container_images.asked_by_kubeadm())
        image_store.fill(folder / "containerd", sorted(archives.glob("*.tar")), aliases)
        machine_root.furnish(folder / "root", bare, contents())

    return stage.cached("machine", "machine image: root file system and image store", inputs, furnish)


def recipe(*modules: ModuleType) -> list[str]:
    """How something is made, as far as these modules say: comments, and where other modules are, change nothing."""
    return [IMPORTS.sub("", bare(Path(str(module.__file__)).read_text())) for module in modules]


def architecture() -> str:
    """This machine's, as OCI calls it.

    Raises:
        ImageError: none that is supported.
    """
    found = ARCHITECTURES.get(platform.machine())
    if found is None:
        raise ImageError(
            f"{platform.machine()}: no such machine architecture; {', '.join(ARCHITECTURES)} are supported"
        )
    return found
