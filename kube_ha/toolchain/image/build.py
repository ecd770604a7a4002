"""Build the machine image and the artifacts. Each stage runs only if its inputs changed."""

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
    """Build the missing stages and record the result in `<cache>/artifacts.json`.

    Raises:
        InstallMethodError: The user is not root, or a stage failed.
        MissingToolError: The toolchain is not installed.
    """
    if built := there():
        return built
    check_root()
    with store.lock(lambda holder: console.print(f"waiting for {holder}, which holds the lock on {cache.root()}")):
        return stages()


def provide() -> Artifacts:
    """Install the tools for the selected Kubernetes and etcd versions, then build like `build`.

    Raises:
        InstallMethodError: The user is not root, a tool cannot be installed, or a stage failed.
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
    """Return the finished build for the current inputs, or None. Do not wait for a running build."""
    token = stage.looking.set(True)
    try:
        return stages()
    except (stage.NotBuiltError, MissingToolError):
        return None
    finally:
        stage.looking.reset(token)


def check_root() -> None:
    """Raise ImageError unless the user is root. Building the image and running machines both require root."""
    if os.geteuid() != 0:
        raise ImageError(
            "local machines and their image require root for file systems, namespaces and mounts. Run the"
            " command as root or with sudo"
        )


def stages() -> Artifacts:
    """Build each stage that is not cached, and delete outdated stages."""
    debian_root = bare_debian()
    archives = image_archives(debian_root)
    dependencies = agent_libraries()

    def contents() -> list[Artifact]:
        return [
            *catalogue.binaries(),
            *catalogue.images(components(debian_root), archives),
            catalogue.libraries(dependencies / libraries.ARCHIVE),
        ]

    image = machine(debian_root, archives, dependencies, contents)
    built = described(image, contents)
    if not stage.looking.get():
        artifacts.forget()
        stage.remove(stage.outdated((debian_root.parent, archives, dependencies, image), stage.uses()))
    return built


def described(image: Path, contents: Callable[[], Sequence[Artifact]]) -> Artifacts:
    """Return the artifact list for `image`. Reuse the saved list, because checksums of a gigabyte take seconds."""
    try:
        saved = artifacts.load()
    except artifacts.MissingArtifactsError:
        saved = None
    if saved is None or saved.image != image:
        if stage.looking.get():
            raise stage.NotBuiltError("description")
        saved = Artifacts(image=image, artifacts=tuple(contents()))
        artifacts.save(saved)
    return saved


def bare_debian() -> Path:
    """Return the root file system of an unmodified Debian installation."""
    inputs = {"machine": platform.machine(), "recipe": recipe(debian)}

    def bootstrap(folder: Path) -> None:
        debian.bootstrap(folder / "root")

    return stage.cached("debian", "machine image: Debian 12", inputs, bootstrap) / "root"


def image_archives(bare: Path) -> Path:
    """Return a directory with one archive per container image."""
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
    references = [*container_images.asked_by_kubeadm(), *container_images.ADD_ONS]
    built = container_images.components(bare, references, netfilter.content(bare), architecture())
    return [*built, local_path.component(bare, architecture())]


def agent_libraries() -> Path:
    """Return a directory with the archive of the agent's Python dependencies."""
    requirements = libraries.locked(LOCK_FILE.read_text())
    inputs = {"requirements": requirements, "platform": libraries.PLATFORM, "recipe": recipe(libraries)}
    return stage.cached(
        "libraries",
        "machine image: agent libraries",
        inputs,
        lambda folder: libraries.write(requirements, folder / libraries.ARCHIVE),
    )


def machine(bare: Path, archives: Path, dependencies: Path, contents: Callable[[], Sequence[Artifact]]) -> Path:
    """Return the image directory, which holds the root file system and the containerd image store."""
    inputs = {
        "stages": [bare.parent.name, archives.name, dependencies.name],
        "binaries": [stage.identity(path) for path in catalogue.sources()],
        "releases": [[release.kubernetes, release.coredns] for release in RELEASES],
        "recipe": recipe(boot, catalogue, machine_root, image_store),
    }

    def build_root(folder: Path) -> None:
        aliases = container_images.aliases(container_images.asked_by_kubeadm())
        image_store.fill(folder / "containerd", sorted(archives.glob("*.tar")), aliases)
        machine_root.furnish(folder / "root", bare, contents())

    return stage.cached("machine", "machine image: root file system and image store", inputs, build_root)


def recipe(*modules: ModuleType) -> list[str]:
    """Return the modules' source for use in a cache key, without comments and imports."""
    return [IMPORTS.sub("", bare(Path(str(module.__file__)).read_text())) for module in modules]


def architecture() -> str:
    """Return the OCI name of the host's architecture.

    Raises:
        ImageError: The architecture is not supported.
    """
    name = ARCHITECTURES.get(platform.machine())
    if name is None:
        raise ImageError(f"unsupported architecture {platform.machine()}. Expected one of: {', '.join(ARCHITECTURES)}")
    return name
