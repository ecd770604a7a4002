"""The Kubernetes and etcd versions that a self-managed control plane supports, and the matching component versions.

To add a version, add an entry to `RELEASES`, its checksums and digests (`toolchain/checksums.py`,
`toolchain/cloud_images.py`), and its Go modules under `offline/tools/go`. Then generate its table of flags with
`python -m kube_ha.offline.tools.component_tables`. The tests report anything that is missing.
"""

from dataclasses import dataclass, replace
from datetime import date
from typing import Final

ETCD: Final = {"3.7": "3.7.3", "3.6": "3.6.16"}
"""Patch release for each etcd minor version, newest first. etcd upgrades and downgrades one minor version at a time."""
NEWEST_ETCD: Final = next(iter(ETCD))


@dataclass(frozen=True, kw_only=True)
class Release:
    """A supported Kubernetes version and the versions of its companion components."""

    kubernetes: str
    end_of_life: date
    """Date after which the minor version gets no security fixes. See kubernetes.io/releases."""
    coredns: str
    """CoreDNS version that this release's kubeadm installs. kubeadm can migrate the Corefile of this version."""
    aws_cloud_controller_manager: str
    """Version of the AWS cloud controller manager. It must have the same minor version as Kubernetes."""
    modules: str = ""
    """Suffix of the folders under `offline/tools/go` that pin this release's Go modules, such as "-1.36"."""
    etcd: str = NEWEST_ETCD
    """etcd minor version. Every supported Kubernetes version works with every supported etcd version."""

    @property
    def minor(self) -> str:
        """The Kubernetes minor version, such as 1.37."""
        return self.kubernetes.rpartition(".")[0]

    @property
    def label(self) -> str:
        """Label for this combination of Kubernetes and etcd in file names."""
        return self.kubernetes if self.etcd == NEWEST_ETCD else f"{self.kubernetes}-etcd-{ETCD[self.etcd]}"


RELEASES: Final = (
    Release(
        kubernetes="1.37.2", end_of_life=date(2027, 10, 28), coredns="1.14.6", aws_cloud_controller_manager="1.37.0"
    ),
    Release(
        kubernetes="1.36.4",
        end_of_life=date(2027, 6, 28),
        coredns="1.14.2",
        aws_cloud_controller_manager="1.36.1",
        modules="-1.36",
    ),
)
"""Supported releases, newest first."""

NEWEST: Final = RELEASES[0]


def release(kubernetes: str, etcd: str = NEWEST_ETCD) -> Release:
    """Return the release for a Kubernetes version, combined with an etcd minor version.

    Raises:
        KeyError: The Kubernetes version is not supported.
    """
    match = next((candidate for candidate in RELEASES if candidate.kubernetes == kubernetes), None)
    if match is None:
        raise KeyError(
            f"Kubernetes {kubernetes} is not supported. Use one of:"
            f" {', '.join(candidate.kubernetes for candidate in RELEASES)}"
        )
    return replace(match, etcd=etcd)


def default_version(running: str) -> str:
    """Return the default Kubernetes version for a cluster that currently runs the version `running`.

    The result is the newest patch of the same minor version. If kube-ha no longer supports that minor version, the
    result is the newest supported release.
    """
    minor = running.rpartition(".")[0]
    return next((candidate.kubernetes for candidate in RELEASES if candidate.minor == minor), NEWEST.kubernetes)
