"""Load fault definitions from YAML files. Each fault is a list of steps."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from kube_ha.drills.clients.record import APPLICATION, ENDPOINT
from kube_ha.drills.errors import DrillError, format_error
from kube_ha.drills.results.thresholds import Target
from kube_ha.settings.text.text_files import UnreadableError, read_yaml

DECLARATIONS: Final = Path(__file__).parent / "faults"


class TargetSelector(StrEnum):
    """A rule that selects the machines or the zone to inject a fault into. The rule is evaluated when the step runs."""

    MASTER = "master"
    FIRST_MASTER = "first-master"
    """Selects the control plane node whose name sorts first.

    The `one-master` drill sends all traffic to this node, and so must inject its fault there.
    """
    ETCD_LEADER = "etcd-leader"
    ETCD_FOLLOWER = "etcd-follower"
    TWO_MEMBERS = "two-members"
    """The etcd leader and one etcd member in another zone."""
    MAJORITY = "majority-of-members"
    """A majority of the etcd members, including the leader."""
    MASTERS = "masters"
    """All control plane nodes."""
    ACTIVE_BALANCER = "active-balancer"
    STANDBY_BALANCER = "standby-balancer"
    BALANCER_AND_MASTER = "active-balancer-and-master"
    ZONE_OF_LEADER = "zone-of-etcd-leader"
    ZONE_OF_BALANCER = "zone-of-active-balancer"
    MACHINES_IN_ZONE_OF_LEADER = "machines-in-zone-of-etcd-leader"
    WORKER = "worker"
    ZONE_OF_WORKER = "zone-of-worker"
    """Selects a random zone that has a worker.

    One zone is excluded: the zone of the control plane node that forwards requests to the test application.
    """
    EVERYTHING = "everything"


WORKER_TARGETS: Final = frozenset({TargetSelector.WORKER, TargetSelector.ZONE_OF_WORKER})
"""The target selectors that choose workers.

With these selectors, a drill measures the outage of a test application, not of the Kubernetes API.
"""


class Step(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid")


class Inject(Step):
    """A drill step that injects a fault. The outage is measured from the start of this step."""

    target: TargetSelector
    expect: Target | None = None
    """Outage limits for this step, or None to use the default limits in `thresholds.TARGETS`."""


class Kill(Inject):
    """Stop the machine as if it lost power."""

    do: Literal["kill"]


class PowerOff(Inject):
    """Shut down the machine gracefully."""

    do: Literal["power-off"]


class Cut(Inject):
    """Cut off a machine or zone: take the link down, drop packets silently, or drop them in one direction."""

    do: Literal["cut"]
    how: Literal["link", "silent", "one-way"]


class Isolate(Inject):
    """Cut off an etcd member from the other members. Clients can still reach it."""

    do: Literal["isolate"]


class Drain(Inject):
    """Cordon the node and evict its pods."""

    do: Literal["drain"]


class Roll(Inject):
    """A drill step that shuts down machines gracefully, one at a time.

    After each machine, the step waits until the machine is replaced and the whole control plane is healthy.
    """

    do: Literal["roll"]


class Signal(Inject):
    """Send a signal to one program on the machine."""

    do: Literal["signal"]
    program: Literal["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "haproxy", "keepalived"]
    signal: Literal["TERM", "KILL", "STOP"]


class Wipe(Inject):
    """Destroy the machine together with its etcd data."""

    do: Literal["wipe"]


class Fill(Inject):
    """Fill the etcd data disk."""

    do: Literal["fill"]


class Slow(Inject):
    """Slow down the machine's network link or its etcd data disk."""

    do: Literal["slow"]
    what: Literal["link", "disk"]


class Define(Inject):
    """Create `count` CustomResourceDefinitions to put load on every API server and on etcd."""

    do: Literal["define"]
    count: int = Field(gt=0)


class Overload(Inject):
    """Let a tenant send requests, or run a pod on the target, for `seconds`. A fault can have one such step."""

    do: Literal["overload"]
    how: Literal["lists", "large-objects", "small-objects", "memory", "processors", "disk"]
    seconds: float = Field(gt=0, le=1800)

    @property
    def is_flood(self) -> bool:
        return self.how in ("large-objects", "small-objects")


class Configure(Inject):
    """Change an API server flag in place, and wait until all nodes run it or one has rejected it."""

    do: Literal["configure"]
    broken: bool = False
    """Whether the flag makes the API server exit."""


class Heal(Step):
    """Revert all faults: network cuts, paused programs, full disks, drained nodes, created CRDs and throttling."""

    do: Literal["heal"]
    expect: Target | None = None


class Wait(Step):
    """A drill step that waits for a fixed time, for example while a machine is disconnected.

    Most faults wait 7 s. The kernel closes unresponsive connections after 6 s, so that has already happened. An
    isolated controller manager or scheduler still runs, because it loses its lease only after 8 to 10 s. The fault
    `second-fault` waits 20 s to test the loss of the lease.
    """

    do: Literal["wait"]
    seconds: float = Field(gt=0)


AnyStep = Annotated[
    Kill
    | PowerOff
    | Drain
    | Roll
    | Cut
    | Isolate
    | Signal
    | Wipe
    | Fill
    | Slow
    | Define
    | Overload
    | Configure
    | Heal
    | Wait,
    Field(discriminator="do"),
]


class Needs(BaseModel):
    """The minimum cluster size for a fault."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    masters: int = 3
    members: int = 3
    balancers: int = 0
    workers: int = 0


class Declared(BaseModel):
    """Base class for named drill definitions, such as faults. Each definition is loaded from a YAML file."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(pattern=r"^[a-z0-9-]+$")
    title: str

    @classmethod
    def load(cls, folder: Path) -> Mapping[str, Self]:
        """Load every YAML file in `folder`. Return a mapping from each name to its definition, in file name order.

        Raises:
            DrillError: A file is invalid. The message names the file and the key.
        """
        declarations: dict[str, Self] = {}
        for path in sorted(folder.glob("*.yaml")):
            try:
                declaration = cls.model_validate(read_yaml(path))
            except UnreadableError as error:
                raise DrillError(str(error)) from error
            except ValidationError as error:
                raise DrillError(f"{path.name}: {format_error(error)}") from error
            if declaration.name in declarations:
                raise DrillError(
                    f"{path.name}: the name {declaration.name} is already used by another file. Choose a unique name"
                )
            declarations[declaration.name] = declaration
        return declarations


class Fault(Declared):
    """A fault's steps and the minimum cluster size that it needs."""

    needs: Needs = Needs()
    outage: bool = False
    """Whether this fault is expected to cause an outage. If so, the drill checks only for data loss and for recovery.
    """
    named: bool = False
    """Whether this fault is left out of the default set because it is slow. A user must select it by name."""
    steps: tuple[AnyStep, ...]
    """Steps to run in order. Afterwards, the drill reverts the fault and waits until the control plane is healthy."""

    @property
    def clients(self) -> str:
        """The service whose outage a drill measures for this fault.

        For a fault on workers, the value is `application` (a test application). For any other fault, it is `endpoint`
        (the Kubernetes API).
        """
        targets = {step.target for step in self.steps if isinstance(step, Inject)}
        return APPLICATION if targets & WORKER_TARGETS else ENDPOINT

    @property
    def overload(self) -> Overload | None:
        return next((step for step in self.steps if isinstance(step, Overload)), None)

    @property
    def changes_flags(self) -> bool:
        return any(isinstance(step, Configure) for step in self.steps)


@dataclass(frozen=True)
class Machine:
    name: str
    role: str
    """The machine's role: `master` (control plane node), `member` (dedicated etcd machine), `balancer` or `worker`."""
    zone: str
    address: str
    member: bool
    """Whether the machine runs an etcd member. The member has the machine's name."""
    balances: bool = False
    """Whether a control plane node also runs the load balancer."""

    def has_role(self, role: str) -> bool:
        return self.role == role or (role == "balancer" and self.balances)


@dataclass(frozen=True)
class View:
    """The cluster's machines, etcd leader and active load balancer at the moment when a drill step runs."""

    machines: Sequence[Machine]
    leader: str | None
    """Name of the etcd leader's machine."""
    active_balancer: str | None

    def machine_named(self, name: str) -> Machine:
        return next(machine for machine in self.machines if machine.name == name)

    def with_role(self, role: str) -> list[Machine]:
        return [machine for machine in self.machines if machine.has_role(role)]

    @property
    def members(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.member]


def load(folder: Path = DECLARATIONS) -> Mapping[str, Fault]:
    return Fault.load(folder)


def select_faults(names: Sequence[str], declared: Mapping[str, Fault]) -> list[Fault]:
    """Return the faults with these names.

    If `names` is empty, return the default set, which leaves out the slow faults.

    Raises:
        DrillError: A name is unknown.
    """
    for name in names:
        if name not in declared:
            raise DrillError(f"unknown fault {name!r}. Expected one of: {', '.join(declared)}.")
    return [declared[name] for name in names] or [fault for fault in declared.values() if not fault.named]


def unmet_requirement(fault: Fault, view: View) -> str | None:
    for description, minimum, available in (
        ("control plane nodes", fault.needs.masters, view.with_role("master")),
        ("etcd members", fault.needs.members, view.members),
        ("load balancers", fault.needs.balancers, view.with_role("balancer")),
        ("workers", fault.needs.workers, view.with_role("worker")),
    ):
        if len(available) < minimum:
            return f"needs {minimum} {description}, but the cluster has {len(available)}"
    return None


def unsupported_reason(fault: Fault, view: View, of_step: Callable[[Inject], str | None]) -> str | None:
    """Return why a fault cannot run on a cluster, or None. `of_step` is the injector's method with this name."""
    reasons = (of_step(step) for step in fault.steps if isinstance(step, Inject))
    return unmet_requirement(fault, view) or next(filter(None, reasons), None)
