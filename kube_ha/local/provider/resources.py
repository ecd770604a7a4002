"""Pulumi resource classes for the local cloud.

The models in `specs` validate the properties. This module adds static types for Pulumi programs.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from typing import ClassVar

import pulumi


def camel(name: str) -> str:
    head, *tail = name.split("_")
    return head + "".join(word.capitalize() for word in tail)


def snake(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])([A-Z])", r"_\1", name).lower()


@dataclass(frozen=True, kw_only=True)
class NetworkArgs:
    """A network with zones that can be disconnected from each other."""

    name: pulumi.Input[str]
    """Name of the network, unique on this host."""
    cidr: pulumi.Input[str]
    """A /16 range that neither the host nor another network uses."""
    zones: pulumi.Input[Sequence[pulumi.Input[str]]]
    """Zone names, in order. New zones can be appended later."""


@dataclass(frozen=True, kw_only=True)
class VolumeArgs:
    """A disk that outlives the machines that mount it."""

    name: pulumi.Input[str]
    network: pulumi.Input[str]
    zone: pulumi.Input[str]
    size_mb: pulumi.Input[int]
    """Size in MiB. A volume can grow but cannot shrink."""


@dataclass(frozen=True, kw_only=True)
class SlotArgs:
    """The name, zone and address of one machine in a group. A replacement machine keeps these values."""

    machine: pulumi.Input[str]
    """Name of the machine, unique in its network."""
    zone: pulumi.Input[str]
    address: pulumi.Input[str]
    """The machine's IPv4 address, without prefix length.

    It must be in the subnet of the machine's zone. With `edge=True`, it must be in the subnet that all zones share.
    """
    volume: pulumi.Input[str] | None = None
    """Name of the volume that the machine may attach."""
    edge: bool = False
    """Whether the machine is in the edge subnet, which all zones share, instead of its zone's subnet.

    The machine still belongs to its zone, and loses its connection when that zone is disconnected.
    """


@dataclass(frozen=True, kw_only=True)
class MachineGroupArgs:
    """A group of identical machines. A machine that stops is replaced automatically."""

    name: pulumi.Input[str]
    network: pulumi.Input[str]
    role: pulumi.Input[str]
    image: pulumi.Input[str]
    """Directory of the machine image. It contains the root file system in `root/` and, optionally, containerd's initial
    data in `containerd/`.
    """
    user_data: pulumi.Input[str]
    """cloud-init user data. A change takes effect when a machine is replaced.

    By default, each machine asks to be replaced. With `rolling=True`, the local cloud replaces the machines itself.
    """
    memory_mb: pulumi.Input[int]
    """Memory limit of each machine, in MiB."""
    slots: pulumi.Input[Sequence[SlotArgs]]
    rolling: pulumi.Input[bool] | None = None
    """Whether the local cloud replaces the machines one at a time when their user data, image or memory changes.

    Set this for machines that do not run the kube-ha agent, and so cannot request their own replacement.
    """


@dataclass(frozen=True, kw_only=True)
class SecretArgs:
    """A secret that machines with certain roles may read."""

    name: pulumi.Input[str]
    network: pulumi.Input[str]
    value: pulumi.Input[str]
    readers: pulumi.Input[Sequence[pulumi.Input[str]]]
    """Machine roles that may read the value."""
    writers: pulumi.Input[Sequence[pulumi.Input[str]]] | None = None
    """Machine roles that may overwrite the secret's value.

    A secret can start with an empty value. Reads then fail with HTTP 404 until a machine writes a value.
    """


@dataclass(frozen=True, kw_only=True)
class BucketArgs:
    """An object store that the network's machines can read and write."""

    name: pulumi.Input[str]
    """Name of the bucket, unique on this host."""
    network: pulumi.Input[str]


@dataclass(frozen=True, kw_only=True)
class BucketObjectArgs:
    bucket: pulumi.Input[str]
    key: pulumi.Input[str]
    source: pulumi.Input[str] | None = None
    """Path of a file on this host."""
    sha256: pulumi.Input[str] | None = None
    """SHA-256 of the file, in hexadecimal. A mismatch is an error."""
    content: pulumi.Input[str] | None = None
    """Text to store instead of a file. It is always a secret in Pulumi's state."""


@dataclass(frozen=True, kw_only=True)
class ReadinessArgs:
    """Inputs of a `Readiness` resource, which waits until machines are ready and run their desired configuration."""

    network: pulumi.Input[str]
    machines: pulumi.Input[Sequence[pulumi.Input[str]]]
    templates: pulumi.Input[Mapping[str, pulumi.Input[str]]]
    """Maps each machine group's name to the hash of its desired boot configuration (the group's `template` output)."""
    timeout_seconds: pulumi.Input[int]


def properties(args: object) -> dict[str, object]:
    values = {field.name: getattr(args, field.name) for field in fields(args)}  # type: ignore[arg-type]
    return {name: _plain(value) for name, value in values.items() if value is not None}


def _plain(value: object) -> object:
    if isinstance(value, SlotArgs):
        return properties(value)
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [_plain(item) for item in value]
    if isinstance(value, pulumi.Output):
        return value.apply(_plain)
    return value


class LocalResource(pulumi.CustomResource):
    """Base class of the local cloud's resources. It sets the type token and converts property names."""

    computed: ClassVar[tuple[str, ...]] = ()
    """Names of the output properties that the provider computes, as opposed to those copied from the inputs."""

    def __init__(self, resource_name: str, args: object, opts: pulumi.ResourceOptions | None = None) -> None:
        props = properties(args) | dict.fromkeys(self.computed)
        super().__init__(f"local:index:{type(self).__name__}", resource_name, props, opts)

    def translate_input_property(self, prop: str) -> str:
        """Convert a property name to camelCase.

        Pulumi also calls this method for the keys of maps. Those keys are resource or zone names without underscores,
        so they do not change.
        """
        return camel(prop)

    def translate_output_property(self, prop: str) -> str:
        return snake(prop)


class Network(LocalResource):
    computed = ("gateway", "edge_cidr", "zone_cidrs")

    name: pulumi.Output[str]
    cidr: pulumi.Output[str]
    zones: pulumi.Output[Sequence[str]]
    gateway: pulumi.Output[str]
    """The router's IP address in the edge subnet, which all zones share."""
    edge_cidr: pulumi.Output[str]
    zone_cidrs: pulumi.Output[Mapping[str, str]]
    """Maps each zone name to the CIDR range of the zone's subnet."""

    def __init__(self, resource_name: str, args: NetworkArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)


class Volume(LocalResource):
    computed = ("path",)

    name: pulumi.Output[str]
    network: pulumi.Output[str]
    zone: pulumi.Output[str]
    size_mb: pulumi.Output[int]
    path: pulumi.Output[str]
    """Path of the volume's sparse file."""

    def __init__(self, resource_name: str, args: VolumeArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)


class MachineGroup(LocalResource):
    computed = ("template",)

    name: pulumi.Output[str]
    network: pulumi.Output[str]
    role: pulumi.Output[str]
    image: pulumi.Output[str]
    user_data: pulumi.Output[str]
    memory_mb: pulumi.Output[int]
    slots: pulumi.Output[Sequence[Mapping[str, object]]]
    template: pulumi.Output[str]
    """Hash of the machines' boot configuration: user data, image and memory."""

    def __init__(self, resource_name: str, args: MachineGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)


class Secret(LocalResource):
    name: pulumi.Output[str]
    network: pulumi.Output[str]
    value: pulumi.Output[str]
    readers: pulumi.Output[Sequence[str]]

    def __init__(self, resource_name: str, args: SecretArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, replace(args, value=pulumi.Output.secret(args.value)), opts)


class Bucket(LocalResource):
    computed = ("url",)

    name: pulumi.Output[str]
    network: pulumi.Output[str]
    url: pulumi.Output[str]
    """URL at which the network's machines reach the bucket."""

    def __init__(self, resource_name: str, args: BucketArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)


class BucketObject(LocalResource):
    computed = ("url",)

    bucket: pulumi.Output[str]
    key: pulumi.Output[str]
    source: pulumi.Output[str]
    sha256: pulumi.Output[str]
    url: pulumi.Output[str]

    def __init__(self, resource_name: str, args: BucketObjectArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)


class Readiness(LocalResource):
    """A resource whose creation finishes when the listed machines are ready and run their desired configuration."""

    network: pulumi.Output[str]
    machines: pulumi.Output[Sequence[str]]
    templates: pulumi.Output[Mapping[str, str]]
    timeout_seconds: pulumi.Output[int]

    def __init__(self, resource_name: str, args: ReadinessArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(resource_name, args, opts)
