"""The observations that `kube-ha status` collects, and the report that it prints."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from kube_ha.node.etcd.snapshots import Proof, Snapshot
from kube_ha.node.heartbeat import Heartbeat


@dataclass(frozen=True)
class Instance:
    """A machine of a self-managed cluster, as its cloud reports it."""

    id: str
    machine: str
    """Machine name. Empty if only the machine's agent knows it."""
    role: str
    zone: str
    outdated: bool = False
    """Whether a rolling update has yet to replace the instance."""
    problem: str = ""
    ready: bool = False
    """Whether the cloud has current evidence that the agent is ready."""


@dataclass(frozen=True)
class ManagedPart:
    """The control plane or a node pool of a managed cluster, as its cloud reports it."""

    name: str
    version: str
    state: str
    """The cloud's own term, such as ACTIVE or RECONCILING."""
    updating: bool = False
    problem: str = ""


@dataclass
class Observations:
    stack: str
    time: float
    declaration: Mapping[str, Any]
    """The control plane's inputs in the Pulumi state."""
    nodes: Sequence[Mapping[str, Any]] = ()
    api_error: str = ""
    instances: Sequence[Instance] | None = None
    """None if the cloud could not be asked."""
    parts: Sequence[ManagedPart] = ()
    heartbeats: Mapping[str, Heartbeat] = field(default_factory=dict)
    snapshot: Snapshot | None = None
    proof: Proof | None = None
    """Result of the newest restore test, which may be of an older snapshot."""
    errors: dict[str, str] = field(default_factory=dict)
    """Error message for each source that could not be read: `cloud` or `bucket`."""


@dataclass(frozen=True)
class MachineStatus:
    name: str
    role: str
    zone: str
    healthy: bool
    state: str
    kubernetes_version: str = ""
    etcd_version: str = ""
    etcd_role: str = ""
    """`leader`, `follower` or `learner`. Empty without a running member."""
    outdated: bool = False


@dataclass(frozen=True)
class Issue:
    message: str
    next_step: str


@dataclass(frozen=True)
class Report:
    """The status of a cluster. The field names are the keys of `--json`, and times are Unix times."""

    stack: str
    time: float
    healthy: bool
    api_reachable: bool
    machines: Sequence[MachineStatus]
    managed_parts: Sequence[ManagedPart]
    etcd_members: int
    workers: int
    ready_workers: int
    worker_versions: Sequence[str]
    snapshot: Snapshot | None
    restore_test: Proof | None
    certificate_expiry: float | None
    updating: Sequence[str]
    """Machines or managed parts that a rolling update has not finished with."""
    problems: Sequence[Issue]
    """Reasons why the cluster is not healthy."""
    warnings: Sequence[Issue]
