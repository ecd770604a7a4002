"""The versions of Kubernetes and of etcd that a self-managed control plane may run, and what depends on each. Pure.

A new one is a row here, its checksums and digests (`toolchain/checksums.py`, `toolchain/cloud_images.py`), and its Go
modules under `offline/tools/go`; tests name what is missing.
"""

from dataclasses import dataclass, replace
from datetime import date
from typing import Final

ETCD: Final = {"3.7": "3.7.3", "3.6": "3.6.16"}
"""Minor version of etcd → what machines get, newest first. etcd itself goes up and back by one of them at a time."""
NEWEST_ETCD: Final = next(iter(ETCD))


@dataclass(frozen=True, kw_only=True)
class Release:
    """A version of Kubernetes."""

    kubernetes: str
    end_of_life: date
    """After which its minor version gets no security fixes: kubernetes.io/releases."""
    coredns: str
    """The one that its kubeadm asks for, and whose configuration it knows how to migrate."""
    aws_cloud_controller_manager: str
    """Of the same minor version: it is built with that version's libraries, and its project says so."""
    modules: str = ""
    """How the folders of its Go modules end."""
    etcd: str = NEWEST_ETCD
    """Minor version of the etcd beside it: each goes with each."""

    @property
    def minor(self) -> str:
        """Such as 1.37."""
        return self.kubernetes.rpartition(".")[0]

    @property
    def label(self) -> str:
        """The label in file names of this Kubernetes with this etcd."""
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
"""Newest first."""

NEWEST: Final = RELEASES[0]


def release(kubernetes: str, etcd: str = NEWEST_ETCD) -> Release:
    """The row of a version, with a minor version of etcd beside it.

    Raises:
        KeyError: the table has none.
    """
    found = next((one for one in RELEASES if one.kubernetes == kubernetes), None)
    if found is None:
        raise KeyError(f"{kubernetes}: no such version; there are {', '.join(one.kubernetes for one in RELEASES)}")
    return replace(found, etcd=etcd)


def following(running: str) -> str:
    """The version for a cluster whose stack names none: the newest fix of its minor version while there is one."""
    minor = running.rpartition(".")[0]
    return next((one.kubernetes for one in RELEASES if one.minor == minor), NEWEST.kubernetes)
