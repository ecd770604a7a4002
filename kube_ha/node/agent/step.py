"""The base class of the agent's steps, and the context that they receive."""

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
    """A step or its background task failed. The message appears in the machine's status."""


class NotYetError(Exception):
    """A step must wait and will be retried. The message names the condition that the step is waiting for."""


@dataclass(frozen=True)
class Paths:
    """File system paths on a machine. Only tests change `root`."""

    root: Path = Path("/")

    @property
    def machine(self) -> Path:
        return self.root / "etc/kube-ha/machine.json"

    @property
    def state(self) -> Path:
        """Directory for state that survives agent restarts, but not the replacement of the machine."""
        return self.root / "var/lib/kube-ha"

    @property
    def run(self) -> Path:
        """Directory for files shared with other processes. A reboot clears it."""
        return self.root / "run/kube-ha"

    @property
    def binaries(self) -> Path:
        """Directory for downloaded binaries such as etcd, etcdctl and kubeadm."""
        return self.root / "opt/kube-ha/bin"

    @property
    def units(self) -> Path:
        return self.root / "etc/systemd/system"

    @property
    def authority(self) -> Path:
        """The cluster's CA certificates. The file exists once a control plane node has its keys."""
        return self.root / "etc/kubernetes/pki/ca.crt"

    @property
    def etcd_volume(self) -> Path:
        """Mount point of the etcd volume, which holds one directory per membership."""
        return self.root / "var/lib/etcd"

    @property
    def etcd_configuration(self) -> Path:
        """Directory for etcd's configuration file and certificates."""
        return self.root / "etc/kube-ha/etcd"


@dataclass
class Context:
    """The dependencies and shared state of all steps. `machine` has its name, zone and address filled in."""

    machine: Machine
    cloud: Cloud
    instance: Instance
    log: Log
    services: Services
    paths: Paths = field(default_factory=Paths)
    metrics: Metrics = field(default_factory=Metrics)
    warnings: dict[str, str] = field(default_factory=dict)
    """Warnings that do not affect readiness, by subject."""
    booted: bool = False
    """Whether all steps have completed once. Until then, an unhealthy component may still be starting."""
    write_rejection: str | None = None
    """Reason why the API servers reject writes, such as a user's webhook. None if no rejection is known."""
    probe_failure: str | None = None
    """Failure message of the user's probe. If set, load balancers skip this node even if its API server is ready."""
    replacement_reason: str | None = None
    """Reason why this machine requests replacement although its template has not changed."""
    lock: ClusterLock = field(init=False)

    def __post_init__(self) -> None:
        self.lock = ClusterLock(self.cloud, Keys(self.machine.uid).lock, self.machine.name)


class Step:
    """One step of setting up and monitoring a machine. Every method must be idempotent."""

    name: ClassVar[str]

    def applies(self, machine: Machine) -> bool:
        return True

    def run(self, context: Context) -> None:
        """Bring the machine to the desired state. Return quickly if there is nothing to do.

        Raises:
            NotYetError: The step is waiting for an external condition. The loop retries it shortly.
        """
        raise NotImplementedError

    def tick(self, context: Context) -> str | None:
        """Return the current problem, or None if healthy. This runs every two seconds and must be cheap."""
        return None

    def leave(self, context: Context) -> None:
        """Prepare for the machine's planned termination. Steps are called in reverse order."""
