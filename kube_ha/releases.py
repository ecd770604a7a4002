"""The versions of Kubernetes, etcd, containerd and runc that a self-managed control plane supports.

releases.json lists each supported minor version with its default patch, newest first. A stack may name any other patch.
`python -m kube_ha.offline.pins` writes that file. `awaiting_checksums` lists the defaults that it set without access to
their publishers.
"""

import json
import re
from dataclasses import dataclass, replace
from datetime import date, timedelta
from pathlib import Path
from typing import Final

FILE: Final = Path(__file__).with_suffix(".json")
_LISTED: Final = json.loads(FILE.read_text())

_NUMBER: Final = "(0|[1-9][0-9]{0,3})"
VERSION: Final = re.compile(rf"{_NUMBER}\.{_NUMBER}\.{_NUMBER}(?:-(alpha|beta|rc)\.{_NUMBER})?")
"""Pattern of a full version, such as 1.37.2 or 1.38.0-rc.0."""
RELEASE_CYCLE: Final = timedelta(days=120)
"""Usual time between two minor versions of Kubernetes."""


def minor_of(version: str) -> str:
    """Return the minor version: 1.37 for 1.37, 1.37.2 and 1.37.0-rc.1."""
    return ".".join(version.split(".")[:2])


def order(version: str) -> tuple[int, int, int, str, int]:
    """Return a key that sorts full versions. A pre-release comes before its release."""
    if (match := VERSION.fullmatch(version)) is None:
        raise ValueError(f"{version!r} is not a version such as 1.37.2")
    major, minor, patch, stage, number = match.groups()
    return int(major), int(minor), int(patch), stage or "stable", int(number or 0)


def is_pre_release(version: str) -> bool:
    return "-" in version


ETCD: Final[dict[str, str]] = {minor_of(version): version for version in _LISTED["etcd"]}
"""Default patch of each etcd minor version, newest first. etcd upgrades and downgrades one minor version at a time."""
NEWEST_ETCD: Final = next(iter(ETCD))
CONTAINERD: Final[dict[str, str]] = {minor_of(version): version for version in _LISTED["containerd"]}
RUNC: Final[dict[str, str]] = {minor_of(version): version for version in _LISTED["runc"]}
KUBECTL: Final[str] = _LISTED["kubectl"]
"""Version of kubectl. A workstation needs it before it can read a stack, so its checksums always come with kube-ha."""


@dataclass(frozen=True, kw_only=True)
class Release:
    """A Kubernetes version and the versions of its companion components."""

    kubernetes: str
    end_of_life: date
    """Date after which the minor version gets no security fixes. See kubernetes.io/releases."""
    coredns: str
    """CoreDNS version that this release's kubeadm installs. kubeadm can migrate the Corefile of this version."""
    aws_cloud_controller_manager: str
    """Version of the AWS cloud controller manager. It must not be newer than Kubernetes."""
    modules: str = ""
    """Suffix of the folders under `offline/tools/go` that pin this release's Go modules, such as "-1.36"."""
    etcd: str = NEWEST_ETCD
    """etcd minor version. Every supported Kubernetes version works with every supported etcd version."""
    etcd_patch: str = ""
    """Full etcd version, or empty for the default patch."""
    containerd: str = next(iter(CONTAINERD.values()))
    runc: str = next(iter(RUNC.values()))

    @property
    def minor(self) -> str:
        """The Kubernetes minor version, such as 1.37."""
        return minor_of(self.kubernetes)

    @property
    def etcd_version(self) -> str:
        return self.etcd_patch or ETCD[self.etcd]

    @property
    def label(self) -> str:
        """Label for this combination of versions in file names."""
        others = {
            "etcd": (self.etcd_version, NEWEST.etcd_version),
            "containerd": (self.containerd, NEWEST.containerd),
            "runc": (self.runc, NEWEST.runc),
        }
        return "-".join(
            [self.kubernetes, *(f"{name}-{version}" for name, (version, usual) in others.items() if version != usual)]
        )


RELEASES: Final = tuple(
    Release(**{**entry, "end_of_life": date.fromisoformat(entry["end_of_life"])}) for entry in _LISTED["kubernetes"]
)
"""The tested minor versions with their default patches, newest first."""

NEWEST: Final = RELEASES[0]
KUBERNETES: Final = {tested.minor: tested.kubernetes for tested in RELEASES}
NEXT_MINOR: Final = f"1.{order(NEWEST.kubernetes)[1] + 1}"
"""The only untested minor version that a stack can opt in to."""
DEFAULTS: Final = {"kubernetes": KUBERNETES, "etcd": ETCD, "containerd": CONTAINERD, "runc": RUNC}
"""Default patch of each minor version, for each program whose version a stack can name."""


def has_supported_minor(kubernetes: str) -> bool:
    return minor_of(kubernetes) in (NEXT_MINOR, *KUBERNETES)


def release(kubernetes: str, etcd: str = NEWEST_ETCD) -> Release:
    """Return the release for any patch of Kubernetes, combined with a minor or full version of etcd.

    The next minor version gets the companion components of the newest tested one, and an estimated end of life.

    Raises:
        KeyError: The Kubernetes version is not supported.
    """
    following = replace(NEWEST, end_of_life=NEWEST.end_of_life + RELEASE_CYCLE)
    known = {NEXT_MINOR: following} | {tested.minor: tested for tested in RELEASES}
    if not VERSION.fullmatch(kubernetes) or minor_of(kubernetes) not in known:
        raise KeyError(f"Kubernetes {kubernetes} is not supported. Use a patch of {' or '.join(KUBERNETES)}")
    etcd_minor = minor_of(etcd)
    patch = "" if etcd in (etcd_minor, ETCD.get(etcd_minor)) else etcd
    return replace(known[minor_of(kubernetes)], kubernetes=kubernetes, etcd=etcd_minor, etcd_patch=patch)


def default_version(running: str) -> str:
    """Return the default Kubernetes version for a cluster that currently runs the version `running`.

    The result is the default patch of the same minor version, unless the cluster runs a newer patch. If kube-ha no
    longer supports that minor version, the result is the newest supported release.
    """
    if not has_supported_minor(running):
        return NEWEST.kubernetes
    candidates = filter(VERSION.fullmatch, (running, KUBERNETES.get(minor_of(running), "")))
    return max(candidates, key=order, default=NEWEST.kubernetes)
