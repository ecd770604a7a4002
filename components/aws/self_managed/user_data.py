"""The user data of machines on AWS, and the files that they fetch: a stock image has nothing of ours."""

import hashlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from kube_ha.components.aws.self_managed.backups import Upload
from kube_ha.control_plane import getting, machine_document
from kube_ha.control_plane.machine_document import Cluster, Identity, document
from kube_ha.node.boot import bundle, cloud_init
from kube_ha.node.boot.bare_source import bare
from kube_ha.toolchain import artifacts, cache, cloud_artifacts, versions
from kube_ha.toolchain.image.catalogue import FOR_WORKERS, PROGRAMS
from kube_ha.toolchain.platforms import here

LIBRARIES: Final = "agent-libraries-aws"
"""The archive that the agent's own process needs; the agent fetches the others."""
AUTOSCALER: Final = "image-cluster-autoscaler"
"""Left out unless a stack asks for it. The EBS CSI driver never is: switched off, it stays while there are volumes."""

CHECKSUMS: Final = "checksums"
"""Key of `Checksums` among the saved settings."""
Checksums = Mapping[str, Mapping[str, str]]
"""Fingerprint of all pinned versions → artifact name → sha256."""


@dataclass(frozen=True)
class Provisions:
    """Everything that machines fetch, and the cloud-init that makes them fetch it."""

    files: Sequence[artifacts.Artifact]
    """Binaries, container images and what the image's Debian lacks."""
    libraries: artifacts.Artifact
    """The libraries that the agent imports, AWS's SDK among them."""
    agent: bundle.Bundle
    checksums: Checksums = field(default_factory=dict)

    @property
    def uploads(self) -> Mapping[str, Upload]:
        """Key in the bucket → file."""
        files = uploads([*self.files, self.libraries])
        return {**files, self.agent.key: Upload(self.agent.file, self.agent.sha256)}

    @property
    def for_workers(self) -> Sequence[artifacts.Artifact]:
        """The files that a worker's image lacks."""
        return [file for file in self.files if file.name in FOR_WORKERS]

    def user_data(self, cluster: Cluster, identity: Identity) -> str:
        """The cloud-init of a machine, or of all machines of a group."""
        wanted = [machine_document.artifact(file) for file in self.files if identity.role in file.roles]
        source = cloud_init.AgentSource(
            bundle_key=self.agent.key,
            bundle_sha256=self.agent.sha256,
            libraries_key=self.libraries.key,
            libraries_sha256=self.libraries.sha256,
        )
        return cloud_init.render(document(cluster, identity, wanted), source)


def provisions(
    kubernetes: str,
    etcd: str,
    architecture: str = "",
    *,
    substitutes: bool = False,
    checksums: Checksums | None = None,
) -> Provisions:
    """Return the files for machines of an architecture (default: this host's), and download the missing ones.

    A preview downloads nothing. It takes the checksums of missing files from the last update's `checksums`.

    Raises:
        RunError: a download failed.
    """
    architecture = architecture or here().architecture
    with getting.shown(), versions.of(kubernetes, etcd):
        found = cloud_artifacts.provide("aws", architecture, substitutes=substitutes, download=getting.needs_files())
        fingerprint = cloud_artifacts.inputs("aws", architecture)
    if (known := (checksums or {}).get(fingerprint)) and found[0].source == artifacts.NOT_DOWNLOADED:
        found = tuple(replace(file, sha256=known[file.name]) for file in found if file.name in known)
    libraries = next(file for file in found if file.name == LIBRARIES)
    files = [*(program(name) for name in PROGRAMS), *(file for file in found if file is not libraries)]
    return Provisions(
        files=files,
        libraries=libraries,
        agent=bundle.build(cache.root() / "agent"),
        checksums={fingerprint: {file.name: file.sha256 for file in found}},
    )


def program(name: str) -> artifacts.Artifact:
    """One of ours for workers, as a file that they fetch."""
    content = bare(PROGRAMS[name].program()).encode()
    sha256 = hashlib.sha256(content).hexdigest()
    source = cache.root() / "agent" / f"{name}-{sha256}.py"
    source.parent.mkdir(parents=True, exist_ok=True)
    source.write_bytes(content)
    return artifacts.Artifact(
        name=name, version="1", source=source, sha256=sha256, path=FOR_WORKERS[name], executable=True, roles=()
    )


def uploads(files: Iterable[artifacts.Artifact]) -> Mapping[str, Upload]:
    """Key in the bucket → file."""
    return {file.key: Upload(file.source, file.sha256) for file in files}
