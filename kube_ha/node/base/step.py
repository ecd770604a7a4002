"""The base class of the agent's steps, and the context that they receive."""

import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar

from kube_ha.node.base.cloud import Cloud, Instance
from kube_ha.node.base.log import Log
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.metrics import Metrics
from kube_ha.node.base.notices import Notices
from kube_ha.node.base.systemd import Services
from kube_ha.node.configuration import Configuration
from kube_ha.node.etcd.lock import ClusterLock
from kube_ha.node.etcd.record import Keys
from kube_ha.node.overload.subjects import STRAINED
from kube_ha.node.program.installed import Installed


class StepError(Exception):
    """An agent step or its background task failed. The message appears in the machine's status."""


class NotYetError(Exception):
    """An agent step cannot finish yet and will be retried. The message says what the step is waiting for."""

    def __init__(self, *message: object, reason: str = "") -> None:
        super().__init__(*message)
        self.reason = reason
        """One of `codes.REASONS`, if other programs act on this cause."""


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
        """Path of the Kubernetes CA certificates. The file exists once the node has read them from the secret store."""
        return self.root / "etc/kubernetes/pki/ca.crt"

    @property
    def etcd_volume(self) -> Path:
        """Mount point of the etcd volume. Each join of an etcd cluster creates a new data directory here."""
        return self.root / "var/lib/etcd"

    @property
    def etcd_configuration(self) -> Path:
        """Directory for etcd's configuration file and certificates."""
        return self.root / "etc/kube-ha/etcd"


@dataclass
class Context:
    """The dependencies and shared state of all agent steps.

    `machine` is the machine configuration, with its name, zone and address already filled in.
    """

    machine: Machine
    cloud: Cloud
    instance: Instance
    log: Log
    services: Services
    paths: Paths = field(default_factory=Paths)
    metrics: Metrics = field(default_factory=Metrics)
    program: Installed = field(default_factory=Installed)
    warnings: dict[str, str] = field(default_factory=dict)
    """Current warning messages, by a short key such as `disk`. Warnings do not affect the machine's readiness."""
    culprits: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The user and the resource behind a warning about overload, by the warning's key."""
    is_flooded: bool = False
    """Whether a flood of writes is in progress. Harmless requests then pile up too."""
    booted: bool = False
    """Whether every agent step has completed at least once. Until then, an unhealthy component may still be starting.
    """
    problem: str = "the agent is starting"
    """Reason why the machine was not ready in the last iteration of the main loop, or an empty string."""
    is_updating: bool = False
    """Whether a trial of another program is in progress, or its result is not recorded yet."""
    desired_revision: str | None = None
    """Revision of the desired configuration, or None while no step polls for it."""
    write_rejection: str | None = None
    """Reason why the API servers reject writes, such as a user's webhook. None if no rejection is known."""
    probe_failure: str | None = None
    """Error message of the user's health check script, or None while it passes. If set, load balancers skip this node
    even if its API server is ready.
    """
    replacement_reason: str | None = None
    """Reason why this unhealthy machine must be replaced, or None. A changed instance template also causes a
    replacement, but is not recorded here.
    """
    configuration: Configuration = field(default_factory=Configuration)
    """The user's settings that this machine runs. `machine` includes their etcd and backup settings."""
    reconfiguring: bool = False
    """Whether components are restarting to apply new settings, so that a failed health check is no fault."""
    restoring_at: float = float("-inf")
    """Monotonic time at which this node last kept its control plane stopped for an etcd restore."""
    restored_generation: int = 0
    """ID of the last etcd restore after which this node's control plane has started."""
    watched_nodes: Mapping[str, Mapping[str, Any]] | None = None
    """Summaries of all Nodes by name, or None while the agent has no watch. See `api/node_watch.py`."""
    announce: Callable[[str, str], None] = lambda phase, message: None
    """Function that reports this machine as not ready, for a step that is about to block the main loop."""
    wake: threading.Event = field(default_factory=threading.Event)
    """Event with which a background task ends the main loop's pause."""
    notices: Notices = field(default_factory=Notices)
    """Signal that a command has left a request or a restore order in the bucket."""
    booted_with: Machine = field(init=False)
    """The machine configuration from the user data."""
    lock: ClusterLock = field(init=False)

    def __post_init__(self) -> None:
        self.booted_with = self.machine
        self.lock = ClusterLock(self.cloud, Keys(self.machine.uid).lock, self.machine.name)

    def set_warning(self, subject: str, message: str, culprit: tuple[str, str] | None = None) -> None:
        """Raise a warning, or end it if `message` is empty."""
        if message and culprit:
            self.culprits[subject] = culprit
        else:
            self.culprits.pop(subject, None)
        if message:
            self.warnings[subject] = message
        else:
            self.warnings.pop(subject, None)

    @property
    def is_healthy(self) -> bool:
        return not self.problem

    @property
    def is_overloaded(self) -> bool:
        return any(subject in self.warnings for subject in STRAINED)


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
        """Check the health of the component that this agent step manages. Return an error message, or None if it is
        healthy.

        The agent calls this method every two seconds, so the check must be cheap.
        """
        return None

    def leave(self, context: Context) -> None:
        """Prepare for the machine's planned termination. The agent calls this on its steps in reverse setup order."""
