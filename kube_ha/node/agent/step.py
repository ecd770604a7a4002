"""The base class of the agent's steps, and the context that each is given."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

from kube_ha.node.agent.base.log import Log
from kube_ha.node.agent.base.metrics import Metrics
from kube_ha.node.agent.base.systemd import Services
from kube_ha.node.agent.cloud import Cloud, Instance
from kube_ha.node.boot.machine import Machine
from kube_ha.node.etcd.lock import ClusterLock
from kube_ha.node.etcd.record import Keys


class StepError(Exception):
    """A step, or its work in the background, failed; the message says why, and goes into the machine's status."""


class NotYetError(Exception):
    """A step cannot be done now and says what it waits for; it is tried again by itself."""


@dataclass(frozen=True)
class Paths:
    """The paths on a machine, below `root` (another root only in tests)."""

    root: Path = Path("/")

    @property
    def machine(self) -> Path:
        """The machine document."""
        return self.root / "etc/kube-ha/machine.json"

    @property
    def state(self) -> Path:
        """State that outlives restarts of the agent; lost with the machine."""
        return self.root / "var/lib/kube-ha"

    @property
    def run(self) -> Path:
        """Files for other processes of this machine; lost with a reboot."""
        return self.root / "run/kube-ha"

    @property
    def binaries(self) -> Path:
        """Binaries that artifacts bring: etcd, etcdctl, kubeadm, …"""
        return self.root / "opt/kube-ha/bin"

    @property
    def units(self) -> Path:
        """systemd units that the agent writes."""
        return self.root / "etc/systemd/system"

    @property
    def authority(self) -> Path:
        """The cluster's CA certificates, on a control plane node that has its keys."""
        return self.root / "etc/kubernetes/pki/ca.crt"

    @property
    def etcd_volume(self) -> Path:
        """Mount point of the volume; one folder per membership inside."""
        return self.root / "var/lib/etcd"

    @property
    def etcd_configuration(self) -> Path:
        """etcd's configuration file and its certificates."""
        return self.root / "etc/kube-ha/etcd"


@dataclass
class Context:
    """Everything a step may use. `machine` is complete: name, zone and address are filled in."""

    machine: Machine
    cloud: Cloud
    instance: Instance
    log: Log
    services: Services
    paths: Paths = field(default_factory=Paths)
    metrics: Metrics = field(default_factory=Metrics)
    concerns: dict[str, str] = field(default_factory=dict)
    """Warnings of a machine that is ready, by subject."""
    booted: bool = False
    """Whether all steps were done once; before, parts that are not well are still being made."""
    refusal: str | None = None
    """Why API servers take no writes now, such as a webhook of a user's; None where they do, or nobody knows."""
    unfit: str | None = None
    """Why load balancers leave this master out though its API server may be ready: what the user's own probe said."""
    replacement: str | None = None
    """Why this machine asks to be replaced though its template has not changed; None where it does not."""
    lock: ClusterLock = field(init=False)
    """The cluster's lock as this machine takes it."""

    def __post_init__(self) -> None:
        self.lock = ClusterLock(self.cloud, Keys(self.machine.uid).lock, self.machine.name)


class Step:
    """One entry of the table of contents. Every method can be called again at any time."""

    name: ClassVar[str]

    def applies(self, machine: Machine) -> bool:
        """Whether a machine of this kind needs the step at all."""
        return True

    def run(self, context: Context) -> None:
        """Make it so; quick when it is so already.

        Raises:
            NotYetError: something outside is awaited; the loop tries again after a moment.
        """
        raise NotImplementedError

    def tick(self, context: Context) -> str | None:
        """A cheap check, every two seconds. Returns the problem in words, or None."""
        return None

    def leave(self, context: Context) -> None:
        """Prepare for the machine's planned end, in the reverse order of the table."""
