"""The files that machines need, with their paths on this machine and on theirs: `<cache>/artifacts.json`."""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.releases import ETCD, NEWEST, RELEASES, release
from kube_ha.toolchain import cache, versions

FORMAT: Final = 1
"""Raised when the file's shape changes, so that a file of another version of this program is not misread."""

AGENT_LIBRARIES: Final = "agent-libraries"
"""Name of the archive of the agent's Python dependencies."""


NOT_DOWNLOADED: Final = Path("not downloaded")
"""The source of an artifact that is only planned."""
UNKNOWN_SHA256: Final = "0" * 64


class MissingArtifactsError(Exception):
    """The artifacts have not been built, or what was built is gone or of another version of this program."""


@dataclass(frozen=True, kw_only=True)
class Artifact:
    """A file that a machine needs.

    Machines of the local cloud have it in their image: at `path`, or, an image archive, in containerd's store.
    """

    name: str
    """Unique: a binary's own name (`etcd`, `containerd-shim-runc-v2`), `cni-<plugin>`, `image-<component>` or
    `agent-libraries`."""
    version: str
    """Without a leading v."""
    source: Path
    """Its path on this machine."""
    sha256: str
    path: str
    """Absolute path on the machine; of an archive that is unpacked there, the folder."""
    executable: bool
    roles: tuple[str, ...]
    """Roles of machines that need it."""

    @property
    def key(self) -> str:
        """Its key in a stack's bucket: another content is another object."""
        return f"artifacts/{self.sha256}/{self.name}"


@dataclass(frozen=True, kw_only=True)
class Artifacts:
    """Everything that was built."""

    image: Path
    """Folder of the local cloud's machine image: `root/`, to be the lower directory of overlays, and `containerd/`, to
    be copied by hard links (its `*.db` files as real copies) for each machine's /var/lib/containerd."""
    artifacts: tuple[Artifact, ...]

    def named(self, name: str) -> Artifact:
        """The artifact called `name`.

        Raises:
            KeyError: there is none; the message lists what there is.
        """
        found = next((artifact for artifact in self.artifacts if artifact.name == name), None)
        if found is None:
            names = ", ".join(artifact.name for artifact in self.artifacts)
            raise KeyError(f"{name}: no such artifact; there are {names}")
        return found


def planned(name: str, path: str, roles: tuple[str, ...], *, executable: bool = False) -> Artifact:
    """Return an artifact for a preview, which does not download it."""
    return Artifact(
        name=name,
        version="",
        source=NOT_DOWNLOADED,
        sha256=UNKNOWN_SHA256,
        path=path,
        executable=executable,
        roles=roles,
    )


def file() -> Path:
    """The path of the description, for the chosen versions of Kubernetes and etcd."""
    chosen = versions.chosen.get()
    return cache.root() / ("artifacts.json" if chosen == NEWEST else f"artifacts-{chosen.label}.json")


def load() -> Artifacts:
    """The last built artifacts.

    Raises:
        MissingArtifactsError: nothing was, or it is gone; the message says which command builds it.
    """
    try:
        content = json.loads(file().read_text())
    except (FileNotFoundError, json.JSONDecodeError) as error:
        raise MissingArtifactsError(f"{file()} is missing or broken: run `make tools` first") from error
    if content.get("format") != FORMAT:
        raise MissingArtifactsError(
            f"{file()} has format {content.get('format')}, this version of the program reads {FORMAT}: run `make tools`"
        )
    found = Artifacts(
        image=Path(content["image"]), artifacts=tuple(parsed(artifact) for artifact in content["artifacts"])
    )
    if absent := missing(found):
        raise MissingArtifactsError(f"{', '.join(map(str, absent))}: gone since it was built; run `make tools` again")
    return found


def save(artifacts: Artifacts) -> None:
    """Write the description."""
    write(file(), artifacts.artifacts, format=FORMAT, image=str(artifacts.image))


def write(path: Path, found: Iterable[Artifact], **beside: object) -> None:
    """Write a description of artifacts, in one step."""
    listed = [{**asdict(artifact), "source": str(artifact.source)} for artifact in found]
    with cache.writing(path) as fresh:
        fresh.write_text(json.dumps({**beside, "artifacts": listed}, indent=2) + "\n")


def forget() -> None:
    """Remove the descriptions of what was built for versions that are not in the tables any more."""
    kept = {f"artifacts-{release(one.kubernetes, etcd).label}.json" for one in RELEASES for etcd in ETCD}
    for old in cache.root().glob("artifacts-*.json"):
        if old.name not in kept:
            old.unlink()


def missing(artifacts: Artifacts) -> list[Path]:
    """The files that are described but not on disk."""
    paths: Iterable[Path] = (artifacts.image / "root", artifacts.image / "containerd")
    return [path for path in (*paths, *(artifact.source for artifact in artifacts.artifacts)) if not path.exists()]


def parsed(content: dict[str, Any]) -> Artifact:
    """One entry of the file."""
    return Artifact(**{**content, "source": Path(content["source"]), "roles": tuple(content["roles"])})
