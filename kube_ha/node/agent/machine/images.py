"""Container images that came as artifacts, in containerd's store before the kubelet asks for them."""

import json
import subprocess
import tarfile
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Final

from kube_ha.node.agent.step import Context, StepError

FOLDER: Final = "/opt/kube-ha/images/"
_NAME: Final = "io.containerd.image.name"


def archives(context: Context) -> list[Path]:
    """The image archives among the machine's artifacts."""
    return [
        context.paths.root / artifact.path.lstrip("/")
        for artifact in context.machine.artifacts
        if artifact.path.startswith(FOLDER) and artifact.path.endswith(".tar")
    ]


def brought(context: Context) -> set[str]:
    """The images in them."""
    return {name for archive in archives(context) for name in names(archive)}


def names(archive: Path) -> set[str]:
    """The images in an OCI archive, by the names that its index gives them.

    Raises:
        StepError: it has no index.
    """
    try:
        with tarfile.open(archive) as tar:
            index = json.load(tar.extractfile("index.json"))  # type: ignore[arg-type]
        return {entry["annotations"][_NAME] for entry in index["manifests"]}
    except (KeyError, TypeError, ValueError, tarfile.TarError) as error:
        raise StepError(f"{archive}: not an OCI archive with named images ({error})") from None


def import_missing(context: Context) -> None:
    """Import the archives whose images containerd does not have."""
    found = archives(context)
    if not found:
        return
    present = set(_ctr(context, "images", "ls", "--quiet").split())
    for archive in found:
        if not names(archive) <= present:
            # --local: without it 2.4 lists the image but does not unpack it.
            _ctr(context, "images", "import", "--local", str(archive))
            context.log("images", f"{archive.name} imported")


def borrow(context: Context, wanted: Iterable[str]) -> None:
    """Have an image for each wanted one of which this machine has another version.

    While an upgrade rolls, add-ons are still those of the version before on machines that came with the next one, or
    the other way round on the way back, and there may be no registry to ask.
    """
    missing = set(wanted)
    present = set(_ctr(context, "images", "ls", "--quiet").split()) if missing else set()
    for name, own in other_versions(missing, present).items():
        _ctr(context, "images", "tag", own, name)
        context.log("images", f"{name}: {own} runs in its place until all control plane nodes are of one version")


def other_versions(wanted: Collection[str], present: Collection[str]) -> dict[str, str]:
    """Image that is not there → another version of it that is."""
    programs = {one.rpartition(":")[0]: one for one in present if "@" not in one}
    return {
        one: programs[program]
        for one in wanted
        if one not in present and (program := one.rpartition(":")[0]) in programs
    }


def _ctr(context: Context, *arguments: str) -> str:
    answer = subprocess.run(
        [str(context.paths.binaries / "ctr"), "--namespace=k8s.io", *arguments],
        capture_output=True, text=True, check=False, timeout=300,
    )  # fmt: skip
    if answer.returncode != 0:
        raise StepError(f"ctr {' '.join(arguments)}: {answer.stderr.strip()}")
    return answer.stdout
