"""Build the machine image and the artifacts. Each stage runs only if its inputs changed."""

import os
import platform
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from types import ModuleType
from typing import Final

from kube_ha.node.boot.bare_source import bare
from kube_ha.node.kubernetes.containerd import SANDBOX_IMAGE
from kube_ha.places import shipped_path
from kube_ha.releases import RELEASES
from kube_ha.toolchain import cache
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.image import (
    boot,
    catalogue,
    container_images,
    debian,
    debian_programs,
    image_store,
    libraries,
    local_path,
    machine_root,
    netfilter,
    oci,
    stage,
)
from kube_ha.toolchain.image.command import ImageError
from kube_ha.toolchain.image.container_images import Component
from kube_ha.toolchain.machines import artifacts
from kube_ha.toolchain.machines.artifacts import Artifact, Artifacts
from kube_ha.toolchain.progress import console, print_info
from kube_ha.toolchain.tools import store, versions
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.release_tools import tools_for_release

IMPORTS: Final = re.compile(r"^(from|import) .*\n", re.MULTILINE)
LOCK_FILE: Final = shipped_path("requirements.lock")

ARCHITECTURES: Final = {"x86_64": "amd64", "aarch64": "arm64"}


def build() -> Artifacts:
    """Build the parts of the local machine image that are not cached, and record the result in
    `<cache>/artifacts.json`.

    Raises:
        InstallMethodError: The user is not root, or a build stage failed.
        MissingToolError: The toolchain is not installed.
    """
    if built := find_existing_build():
        return built
    check_root()
    with store.lock(lambda holder: console.print(f"waiting for {holder}, which holds the lock on {cache.root()}")):
        return run_stages()


def install_and_build() -> Artifacts:
    """Install the tools for the selected Kubernetes and etcd versions, then build the local machine image.

    Raises:
        InstallMethodError: The user is not root, a tool cannot be installed, or a build stage failed.
    """
    if built := find_existing_build():
        return built
    check_root()
    with store.lock(lambda holder: print_info(f"waiting for {holder}, which is installing tools …")):
        installer = Installer()
        for tool in tools_for_release(versions.selected_release.get()):
            if not tool.on_demand:
                installer.install(tool)
        return run_stages()


def find_existing_build() -> Artifacts | None:
    """Return the cached machine image and its artifacts if they are up to date, or None. Never build or wait."""
    token = stage.lookup_only.set(True)
    try:
        return run_stages()
    except stage.NotBuiltError, MissingToolError:
        return None
    finally:
        stage.lookup_only.reset(token)


def check_root() -> None:
    """Raise ImageError unless the user is root. Building the image and running machines both require root."""
    if os.geteuid() != 0:
        raise ImageError(
            "this command needs root, because local machines and the machine image build use mounts and"
            " namespaces. Run the command as root or with sudo"
        )


def run_stages() -> Artifacts:
    """Run each stage of the machine image build whose result is not cached, and delete outdated results."""
    debian_root = base_debian()
    archives = image_archives(debian_root)
    dependencies = agent_libraries()

    def contents() -> list[Artifact]:
        return [
            *catalogue.binary_artifacts(),
            *catalogue.image_artifacts(image_components(debian_root), archives),
            catalogue.libraries_artifact(dependencies / libraries.ARCHIVE),
        ]

    image = machine_image(debian_root, archives, dependencies, contents)
    built = load_or_save_artifacts(image, contents)
    if not stage.lookup_only.get():
        artifacts.prune_manifests()
        stage.remove(
            stage.outdated_results((debian_root.parent, archives, dependencies, image), stage.references_in_use())
        )
    return built


def load_or_save_artifacts(image: Path, contents: Callable[[], Sequence[Artifact]]) -> Artifacts:
    """Return the list of the files in the machine image, with their checksums.

    A saved list is reused if it belongs to `image`, because hashing a gigabyte of files takes seconds.
    """
    try:
        saved = artifacts.load()
    except artifacts.MissingArtifactsError:
        saved = None
    if saved is None or saved.image != image:
        if stage.lookup_only.get():
            raise stage.NotBuiltError("description")
        saved = Artifacts(image=image, artifacts=tuple(contents()))
        artifacts.save(saved)
    return saved


def base_debian() -> Path:
    """Return the root file system of an unmodified Debian installation."""
    inputs = {"machine": platform.machine(), "recipe": recipe(debian)}

    def bootstrap(folder: Path) -> None:
        debian.bootstrap(folder / "root")

    return stage.cached("debian", "machine image: Debian 12", inputs, bootstrap) / "root"


def image_archives(debian_root: Path) -> Path:
    """Return a directory with one archive per container image."""
    inputs = {
        "debian": debian_root.parent.name,
        "binaries": [stage.file_identity(path) for path in (*container_images.sources(), cache.binary("kubeadm"))],
        "recipe": recipe(container_images, debian_programs, local_path, netfilter, oci),
    }

    def write(folder: Path) -> None:
        for component in image_components(debian_root):
            oci.write(component.image, folder / f"{component.name}.tar")

    return stage.cached("archives", "machine image: container images", inputs, write)


def image_components(debian_root: Path) -> list[Component]:
    # containerd's configuration names the sandbox image, whichever tag kubeadm expects.
    references = [SANDBOX_IMAGE, *container_images.kubeadm_images(), *container_images.ADD_ONS]
    built = container_images.components(debian_root, references, netfilter.content(debian_root), architecture())
    return [*built, local_path.component(debian_root, architecture())]


def agent_libraries() -> Path:
    """Return a directory with the archive of the agent's Python dependencies."""
    requirements = libraries.locked_requirements(LOCK_FILE.read_text())
    inputs = {"requirements": requirements, "platform": libraries.PLATFORM, "recipe": recipe(libraries)}
    return stage.cached(
        "libraries",
        "machine image: agent libraries",
        inputs,
        lambda folder: libraries.write(requirements, folder / libraries.ARCHIVE),
    )


def machine_image(
    debian_root: Path, archives: Path, dependencies: Path, contents: Callable[[], Sequence[Artifact]]
) -> Path:
    """Return the image directory, which holds the root file system and the containerd image store."""
    inputs = {
        "stages": [debian_root.parent.name, archives.name, dependencies.name],
        "binaries": [stage.file_identity(path) for path in catalogue.binary_sources()],
        "releases": [[release.kubernetes, release.coredns] for release in RELEASES],
        "recipe": recipe(boot, catalogue, machine_root, image_store),
    }

    def build_root(folder: Path) -> None:
        aliases = container_images.aliases(container_images.kubeadm_images())
        image_store.import_images(folder / "containerd", sorted(archives.glob("*.tar")), aliases)
        machine_root.build_root(folder / "root", debian_root, contents())

    return stage.cached(
        "machine", "machine image: building the root file system and the containerd image store", inputs, build_root
    )


def recipe(*modules: ModuleType) -> list[str]:
    """Return the source code of the modules that run a build stage, without comments and imports.

    The code is part of the stage's cache key, so a code change makes the stage run again.
    """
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
