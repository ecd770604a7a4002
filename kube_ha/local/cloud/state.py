"""The local cloud's state file. It records all resources, so that they survive a restart of the supervisor daemon."""

from pathlib import Path
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field, field_serializer, field_validator
from pydantic_core.core_schema import ValidationInfo

from kube_ha.local.cloud.keeper import Status
from kube_ha.local.cloud.objects import write_atomically
from kube_ha.local.cloud.specs import AnySpec, BucketObject, Kind, MachineGroup, Network, parse
from kube_ha.local.linux.cuts import Cut
from kube_ha.local.linux.machines import Incarnation
from kube_ha.local.linux.processes import Process

REMOVAL_ORDER: Final = (
    Kind.READINESS,
    Kind.MACHINE_GROUP,
    Kind.BUCKET_OBJECT,
    Kind.BUCKET,
    Kind.SECRET,
    Kind.VOLUME,
    Kind.NETWORK,
)
"""Resource kinds in deletion order: dependents before their dependencies."""


class Owner(BaseModel):
    model_config = ConfigDict(frozen=True)

    stack: str
    urn: str

    @classmethod
    def of(cls, urn: str) -> Owner:
        """Parse a URN of the form urn:pulumi:<stack>::<project>::<types>::<name>."""
        return cls(stack=urn.split("::", maxsplit=1)[0].removeprefix("urn:pulumi:"), urn=urn)


class Resource(BaseModel):
    """A resource that exists or is being created."""

    model_config = ConfigDict(frozen=True)

    id: str
    kind: Kind
    owner: Owner
    spec: AnySpec
    creator: Process | None = None
    """The Pulumi provider process that is still creating the resource, or None once the creation is confirmed.

    If this process dies before it confirms the creation, the resource is deleted.
    """
    backend: str | None = None
    """Pulumi backend URL of the stack that owns the resource. None if an older kube-ha version created the resource."""
    unseen_by: str | None = None
    """Pulumi backend URL of the run that created the resource, or None once Pulumi's state has the resource.

    An interrupted run can create a resource without saving it in Pulumi's state. This field lets the next run of the
    same stack and backend reuse that resource.
    """

    @field_validator("spec", mode="plain")
    @classmethod
    def _spec_of_kind(cls, value: Any, info: ValidationInfo) -> AnySpec:
        return parse(info.data["kind"], value) if isinstance(value, dict) else value

    @field_serializer("spec")
    def _spec_as_on_the_wire(self, spec: AnySpec) -> dict[str, Any]:
        return spec.to_properties()

    @property
    def is_orphan(self) -> bool:
        """Whether the Pulumi provider process exited before it finished creating the resource."""
        return self.creator is not None and not self.creator.alive()

    @property
    def network(self) -> str:
        """Name of the resource's network. Empty for a bucket object, which belongs to its bucket's network."""
        if isinstance(self.spec, BucketObject):
            return ""
        return self.spec.name if isinstance(self.spec, Network) else self.spec.network

    @property
    def identity(self) -> tuple[str, ...]:
        """Unique key of the resource: its kind, the scope in which names are unique, and its name."""
        return identity(self.kind, self.spec)


def identity(kind: Kind, spec: AnySpec) -> tuple[str, ...]:
    properties = spec.to_properties()
    match kind:
        case Kind.NETWORK | Kind.BUCKET:
            return (kind, properties["name"])
        case Kind.BUCKET_OBJECT:
            return (kind, properties["bucket"], properties["key"])
        case Kind.READINESS:
            return (kind, properties["network"], *properties["machines"])
        case _:
            return (kind, properties["network"], properties["name"])


class State(BaseModel):
    resources: dict[str, Resource] = Field(default_factory=dict)
    incarnations: dict[str, Incarnation] = Field(default_factory=dict)
    """Maps `<network>/<machine>` to the instance that was last started for that machine, even if it has stopped."""
    statuses: dict[str, Status] = Field(default_factory=dict)
    """Maps each instance ID to the last status that the instance reported."""
    written: dict[str, str] = Field(default_factory=dict)
    """Maps `<network>/<secret>` to the secret's current value, for secrets that a machine has overwritten."""
    cuts: list[Cut] = Field(default_factory=list)
    inotify_instances: int | None = None
    """Value of the host's sysctl `fs.inotify.max_user_instances` before the supervisor daemon raised it.

    The daemon restores this value when no resources remain.
    """

    def of_kind(self, kind: Kind) -> list[Resource]:
        return [resource for resource in self.resources.values() if resource.kind is kind]

    def removal_order(self) -> list[Resource]:
        """Return all resources in deletion order.

        Control plane machines come before workers. With no API server left, the workers shut down without waiting for a
        drain.
        """
        return sorted(
            self.resources.values(),
            key=lambda resource: (REMOVAL_ORDER.index(resource.kind), is_rolling(resource.spec)),
        )


def is_rolling(spec: AnySpec) -> bool:
    """Return whether `spec` is a machine group with automatic rolling updates, such as a worker group."""
    return isinstance(spec, MachineGroup) and spec.rolling is True


class NoAccessError(PermissionError):
    """The current user may not read the local cloud's directory."""


def exists(file: Path) -> bool:
    """Return whether the state file exists. Raise `NoAccessError` if the user may not check.

    `Path.exists` would return False in that case, and every running machine would count as deleted.
    """
    try:
        file.stat()
    except FileNotFoundError:
        return False
    except PermissionError:
        raise NoAccessError(
            f"cannot read {file}, because the local stacks on this host belong to root. Run this command with sudo"
        ) from None
    return True


def load(file: Path) -> State:
    return State.model_validate_json(file.read_text()) if exists(file) else State()


def save(state: State, file: Path) -> None:
    write_atomically(file, state.model_dump_json(indent=1), scratch=file.parent)
