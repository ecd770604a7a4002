"""User data for EC2 machines, and the files that they download. The stock image contains no kube-ha files."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.components.aws.self_managed.backups import Upload
from kube_ha.control_plane import downloads, machine_document
from kube_ha.control_plane.machine_document import Cluster, Identity, document
from kube_ha.node.boot import cloud_init
from kube_ha.settings.stack import SettingsError
from kube_ha.toolchain import cache
from kube_ha.toolchain.image.catalogue import WORKER_ARTIFACT_PATHS
from kube_ha.toolchain.machines import artifacts, bundle, cloud_artifacts
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools import versions

LIBRARIES: Final = "agent-libraries-aws"
"""Name of the archive with the Python libraries that the kube-ha agent needs in order to start.

A machine downloads this archive at boot. The running agent then downloads the other files.
"""
AUTOSCALER: Final = "image-cluster-autoscaler"
"""Name of the archive with the cluster-autoscaler container image.

The archive is uploaded to S3 only if the autoscaler is enabled. In contrast, the EBS CSI driver's images are always
uploaded. Existing volumes still need that driver after the user disables it.
"""


@dataclass(frozen=True)
class Provisions:
    files: Sequence[artifacts.Artifact]
    """Binaries, container images and packages that the Debian image lacks."""
    libraries: artifacts.Artifact
    """Python libraries that the agent imports, including the AWS SDK."""
    agent: bundle.Bundle

    @property
    def uploads(self) -> Mapping[str, Upload]:
        files = uploads([*self.files, self.libraries])
        return {**files, self.agent.key: Upload(self.agent.file, self.agent.sha256)}

    @property
    def worker_files(self) -> Sequence[artifacts.Artifact]:
        return [file for file in self.files if file.name in WORKER_ARTIFACT_PATHS]

    def user_data(self, cluster: Cluster, identity: Identity) -> str:
        role_files = [machine_document.artifact(file) for file in self.files if identity.role in file.roles]
        return cloud_init.render(document(cluster, identity, role_files))


def provisions(
    kubernetes: str,
    etcd: str,
    architecture: str = "",
    *,
    substitutes: bool = False,
    is_deployed: bool = False,
) -> Provisions:
    """Return the binaries, images and libraries that EC2 machines need.

    Files that are missing from the local cache are downloaded, except in the preview of a new control plane.

    Args:
        architecture: CPU architecture of the machines. Default: this host's architecture.
        is_deployed: Whether the state has resources of the control plane, even from an update that failed.

    Raises:
        RunError: A download failed.
    """
    architecture = architecture or host_platform().architecture
    with downloads.show_progress(), versions.use_release(kubernetes, etcd):
        provided = cloud_artifacts.provide(
            "aws",
            architecture,
            substitutes=substitutes,
            download=downloads.needs_files(is_deployed=is_deployed),
            is_mocked=downloads.is_mocked(),
        )
    libraries = next(file for file in provided if file.name == LIBRARIES)
    files = [file for file in provided if file is not libraries]
    agent = bundle.build(cache.root() / "agent", cloud="aws", libraries=libraries.key)
    return Provisions(files=files, libraries=libraries, agent=agent)


def check_worker_size(group: str, user_data: str) -> None:
    """Raise SettingsError if EC2 would refuse the user data of a worker group."""
    if (excess := len(user_data.encode()) - cloud_init.LIMIT_BYTES) > 0:
        raise SettingsError(
            f"kube-ha:workers: the user data of group {group} is {excess} bytes over EC2's limit of"
            f" {cloud_init.LIMIT_BYTES // 1024} KiB. Give the group fewer or shorter `labels` and `taints`"
        )


def uploads(files: Iterable[artifacts.Artifact]) -> Mapping[str, Upload]:
    return {file.key: Upload(file.source, file.sha256) for file in files}
