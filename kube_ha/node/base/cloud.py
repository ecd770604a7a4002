"""The interfaces that a cloud adapter implements for the agent."""

import builtins
from collections.abc import Collection
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Protocol, runtime_checkable

OUTAGES: Final = frozenset({"leaders", "dns", "kube-proxy", "pods-cut-off", "checks-failed"})
"""Names of the agent warnings that indicate an outage inside the cluster.

They cover failures of the leader-elected controllers, cluster DNS, kube-proxy and the pods' network. These can fail
even while every machine is ready.
"""

BROKEN_ROUTE: Final = ""
"""Address of a route that leads to no machine, or that only a part of the network has."""


class CloudError(Exception):
    """A cloud request failed or timed out. This does not mean that the requested resource is absent."""


class AccessDeniedError(CloudError):
    """The machine's role is not allowed to make the request."""


class NotFoundError(CloudError):
    """The cloud confirmed that the requested resource does not exist. After any other error, the resource may exist."""


class ThrottledError(CloudError):
    """The cloud rejected the request because the account sends too many requests."""


class ConflictError(CloudError):
    """A conditional write failed because another writer changed the object first."""


@dataclass(frozen=True)
class Instance:
    """The cloud instance that the agent runs on."""

    id: str
    """Instance ID, which changes when the machine is replaced."""
    group: str
    machine: str
    """Machine name, which stays the same when the instance is replaced."""
    zone: str
    address: str
    template: str
    """Identifier of the boot configuration, such as an AWS launch template version, that the instance started with."""
    desired_template: str
    """Identifier of the boot configuration that the machine group now uses for new instances.

    It differs from `template` while this instance waits to be replaced in a rolling update.
    """
    provider_id: str = ""
    """The Node's provider ID, if the cloud has a cloud controller manager."""

    @property
    def is_outdated(self) -> bool:
        return self.template != self.desired_template


@dataclass(frozen=True)
class KnownMachine:
    """A machine as the cloud or the roster describes it. Unlike its Node, the machine cannot change this."""

    id: str
    """Instance ID, as in the Node's provider ID."""
    addresses: frozenset[str]
    """IP addresses and DNS names."""
    is_worker: bool


class Stage(StrEnum):
    STARTING = "starting"
    """The cloud keeps the instance out of service, and terminates it unless it works in time."""
    SERVING = "serving"
    LEAVING = "leaving"


@dataclass(frozen=True)
class GroupInstance:
    id: str
    stage: Stage
    is_outdated: bool = False


@dataclass(frozen=True, kw_only=True)
class Group:
    """A machine group as the cloud describes it."""

    name: str
    is_workers: bool
    template: str
    types: tuple[str, ...] = ()
    size: int
    """Desired number of instances."""
    instances: tuple[GroupInstance, ...]


@dataclass(frozen=True)
class StoredObject:
    key: str
    size: int
    etag: str
    modified: float
    """Time of the last write, as Unix time."""


class ObjectStore(Protocol):
    """The cluster's bucket. It must support conditional writes, because locks and etcd membership data rely on them."""

    def get(self, key: str) -> tuple[bytes, str]:
        """Return an object's content and ETag."""

    def put(
        self,
        key: str,
        content: bytes,
        *,
        if_absent: bool = False,
        if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:
        """Write an object and return its new ETag. `retain_until` locks the object until that Unix time."""

    def delete(self, key: str) -> None: ...

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        """Return the objects whose keys start with `prefix`, sorted by key."""

    def download(self, key: str, path: str) -> None:
        """Stream an object to a file."""

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None:
        """Stream a file to an object."""


class Secrets(Protocol):
    """The cloud's secret store and key management service."""

    def secret(self, name: str) -> bytes: ...

    def wrap(self, content: bytes) -> bytes:
        """Encrypt `content` with the cloud's key management service (KMS).

        Machines only encrypt, so their role does not need the KMS permission to decrypt.
        """


class Volume(Protocol):
    """The disk that holds an etcd member's data. It is kept when the machine is replaced."""

    def attach_volume(self) -> str:
        """Attach this machine's volume, wait for the block device, and return its path."""


class Network(Protocol):
    """Cloud network operations: assigning the machine's fixed IP address and managing the routes to pods."""

    def take_address(self, address: str) -> None:
        """Assign `address` to this machine, moving it from its previous holder."""

    def route(self, cidr: str, via: str | None = None) -> None:
        """Route a node's pod range `cidr` to this machine, or to the machine with the address `via`."""

    def routes(self) -> dict[str, str]:
        """Return the network's routes as a mapping from CIDR to machine address, or to `BROKEN_ROUTE`."""

    def unroute(self, cidr: str, via: str) -> None:
        """Delete the route for the pod range `cidr`, but only if it still points to the machine at the address `via`.

        That machine may no longer exist.
        """

    def blackhole(self, cidr: str) -> None:
        """Add a blackhole route for the cluster's pod range `cidr`.

        Traffic to pod addresses without a node route is then dropped. It could otherwise leave the network.
        """


class Lifecycle(Protocol):
    """Cloud operations that identify this machine, report its status and replace it."""

    def instance(self) -> Instance: ...

    def report(
        self, *, ready: bool, phase: str, message: str, certificate_days: float | None, concerns: Collection[str]
    ) -> None:
        """Publish the machine's status to the cloud.

        Args:
            certificate_days: Days until the next certificate expiry, or None if the machine has no certificates yet.
            concerns: The machine's codes (`codes.py`). Most are warnings, which do not affect readiness.
        """

    def replace_me(self, reason: str) -> None:
        """Ask the cloud to replace this machine. Call this after the machine has left the cluster."""

    def ending(self) -> bool:
        """Return whether the cloud is about to terminate this machine and is waiting for it to leave the cluster."""

    def stay(self) -> None:
        """Ask the cloud to delay the termination of this machine, which needs more time to leave the cluster."""

    def let_go(self) -> None:
        """Notify the cloud that this machine has left the cluster and can be terminated now."""


class Cloud(ObjectStore, Secrets, Volume, Network, Lifecycle, Protocol):
    """A complete cloud adapter. Every call has a short timeout and raises only `CloudError` or a subclass."""


@runtime_checkable
class SecretWriter(Protocol):
    """Optional cloud interface that lets control plane nodes write a secret. They use it for the workers' bootstrap
    token.
    """

    def secret(self, name: str) -> bytes: ...

    def keep_secret(self, name: str, content: bytes) -> None:
        """Replace the value of an existing secret. The Pulumi program creates the secret."""


@runtime_checkable
class WorkerGroups(Protocol):
    """Optional cloud interface for replacing a worker that is unhealthy but still running.

    Some clouds need it, because they automatically replace only stopped machines.
    """

    def replace_worker(self, instance: str) -> None:
        """Ask a worker's group to terminate the instance and start a new one."""


@runtime_checkable
class LaunchHooks(Protocol):
    """Optional cloud interface for groups that keep a new instance out of service until it works."""

    def enter_service(self) -> bool:
        """Notify the cloud that this machine's agent has started. Return False if the call must be repeated."""

    def groups(self) -> list[Group]:
        """Return all machine groups of the cluster."""

    def hold(self, group: Group, instance: GroupInstance) -> None:
        """Give a starting worker more time for its application checks."""

    def admit(self, group: Group, instance: GroupInstance) -> None:
        """Let a starting worker enter service."""

    def reject(self, group: Group, instance: GroupInstance) -> None:
        """Replace a starting instance, or a worker in service."""


@runtime_checkable
class TerminationLookup(Protocol):
    """Optional cloud interface for checking which instances have been terminated."""

    def terminated(self, instances: Collection[str]) -> set[str]:
        """Return the subset of `instances` that is known to be permanently terminated."""


@runtime_checkable
class InstanceLister(Protocol):
    """Optional cloud interface for listing instances.

    Control plane nodes use it to check which instances still exist. It is needed only on clouds without a cloud
    controller manager.
    """

    def instances(self) -> set[str]:
        """Return the IDs of all instances in the network."""


@runtime_checkable
class MachineLookup(Protocol):
    """Optional cloud interface for checking what machines say about themselves."""

    def find_machines(self, names: Collection[str]) -> dict[str, KnownMachine]:
        """Return the running machines that have these host names, by name."""


def find_machines(cloud: object, names: Collection[str]) -> dict[str, KnownMachine]:
    return cloud.find_machines(names) if names and isinstance(cloud, MachineLookup) else {}


@runtime_checkable
class DrainingTermination(Protocol):
    """Optional cloud interface for clouds that remove a machine from their load balancers before they terminate it.

    The machine keeps serving until then, so that it gets no new connections while its API server shuts down.
    """

    def request_termination(self) -> None:
        """Ask the cloud to replace this machine. The cloud waits for `let_go` before it stops the machine."""

    def await_drained(self) -> None:
        """Wait until the load balancers no longer send new connections to this machine. Never raises."""
