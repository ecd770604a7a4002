"""Which machines on AWS are large enough for their role, and what they run. Asks AWS."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import ec2, ssm

from kube_ha.components.aws.sizes import DEFAULTS, LEAST_MIB, LEAST_NODE_MIB, LEAST_WORKER_MIB, best, lacking, missing
from kube_ha.control_plane.node_pools import NodePool
from kube_ha.control_plane.scenarios import Scenario
from kube_ha.node.boot.machine import Role
from kube_ha.settings.self_managed import MachineSettings
from kube_ha.settings.stack import SettingsError

SETTING: Final = {Role.MASTER: "masterType", Role.MEMBER: "memberType"}
ATTRIBUTE: Final = {Role.MASTER: "master_type", Role.MEMBER: "member_type"}
"""Of `MachineSettings`."""

ARCHITECTURES: Final = {"x86_64": "amd64", "arm64": "arm64"}
"""As AWS spells it → as Debian does, our own default first."""

IMAGE: Final = "/aws/service/debian/release/12/latest/{architecture}"
"""Debian's public parameter with its newest image of a release."""


@dataclass(frozen=True)
class MachineType:
    """A type of machine, as AWS describes it."""

    name: str
    architecture: str
    """As Debian spells it."""


def of_roles(
    settings: MachineSettings,
    scenario: Scenario,
    roles: Sequence[Role],
    zones: Sequence[str],
    opts: pulumi.InvokeOptions,
) -> Mapping[Role, MachineType]:
    """The type of each role's machines: the one that the stack names, else the best that all its zones have.

    Raises:
        SettingsError: it is not on offer, does not fit the role, or has another architecture than the others.
    """
    named = {role: getattr(settings, ATTRIBUTE[role]) for role in roles}
    with_volume = Role.MEMBER if Role.MEMBER in roles else Role.MASTER
    described = {
        role: described_type(name, role, opts, has_volume=role is with_volume) for role, name in named.items() if name
    }
    architecture = next((one.architecture for one in described.values()), next(iter(ARCHITECTURES.values())))
    wanted = {role: (named[role],) if named[role] else DEFAULTS[architecture][scenario, role] for role in roles}
    offers = offered({name for names in wanted.values() for name in names}, zones, opts)
    chosen = {}
    for role, names in wanted.items():
        name = everywhere(f"kube-ha:machines.{SETTING[role]}", names, zones, offers)
        chosen[role] = described.get(role, MachineType(name, architecture))
    if others := [role for role, one in chosen.items() if one.architecture != architecture]:
        odd = chosen[others[0]]
        raise SettingsError(
            f"kube-ha:machines.{SETTING[others[0]]}: {odd.name} is {odd.architecture}, the stack's other machines are "
            f"{architecture}; all run the same binaries."
        )
    return chosen


def everywhere(setting: str, names: Sequence[str], zones: Sequence[str], offers: Mapping[str, set[str]]) -> str:
    """The best type that all zones have.

    Raises:
        SettingsError: there is none.
    """
    name = best(names, zones, offers)
    if name is None:
        raise SettingsError(
            f"{setting}: {missing(names, zones, offers)}; set a type that all zones of the stack have, or other "
            "kube-ha:zones."
        )
    return name


def described_type(name: str, role: Role, opts: pulumi.InvokeOptions, *, has_volume: bool) -> MachineType:
    """A type that a stack names.

    Raises:
        SettingsError: it has too little memory for the role, would not find its etcd volume, or no Debian runs on it.
    """
    described = ec2.get_instance_type(instance_type=name, opts=opts)
    if described.memory_size < LEAST_MIB[role]:
        machine = "a control plane node" if role is Role.MASTER else "an etcd member"
        raise SettingsError(
            f"kube-ha:machines.{SETTING[role]}: {name} has {described.memory_size} MiB of memory; {machine} needs "
            f"{LEAST_MIB[role]} MiB or more."
        )
    if has_volume and described.ebs_nvme_support == "unsupported":
        raise SettingsError(
            f"kube-ha:machines.{SETTING[role]}: {name} does not attach volumes by NVMe, so its etcd volume would not "
            "be found; set a Nitro type, such as t3, m5 or a newer one."
        )
    spelt = next((one for one in ARCHITECTURES if one in described.supported_architectures), None)
    if spelt is None:
        raise SettingsError(
            f"kube-ha:machines.{SETTING[role]}: {name} is {', '.join(described.supported_architectures)}; accepted: "
            f"{', '.join(ARCHITECTURES)}."
        )
    return MachineType(name, ARCHITECTURES[spelt])


def offered(names: Collection[str], zones: Sequence[str], opts: pulumi.InvokeOptions) -> Mapping[str, set[str]]:
    """Type → the zones that have it."""
    found = ec2.get_instance_type_offerings(
        location_type="availability-zone",
        filters=[
            ec2.GetInstanceTypeOfferingsFilterArgs(name="instance-type", values=sorted(names)),
            ec2.GetInstanceTypeOfferingsFilterArgs(name="location", values=list(zones)),
        ],
        opts=opts,
    )
    having: dict[str, set[str]] = {name: set() for name in names}
    for name, zone in zip(found.instance_types, found.locations, strict=True):
        having[name].add(zone)
    return having


def newest_image(machine_type: MachineType, opts: pulumi.InvokeOptions) -> pulumi.Output[str]:
    """Debian's newest image for a type of machine."""
    name = IMAGE.format(architecture=machine_type.architecture)
    return ssm.get_parameter_output(name=name, opts=opts).value


def of_nodes(
    names: Sequence[str], zones: Sequence[str], opts: pulumi.InvokeOptions, setting: str = "nodes.type"
) -> MachineType:
    """The best type for nodes of EKS that all zones have; there are images for both architectures.

    Raises:
        SettingsError: there is none, or it has too little memory for the system's pods and any of the workloads'.
    """
    name = everywhere(f"kube-ha:{setting}", names, zones, offered(names, zones, opts))
    described = ec2.get_instance_type(instance_type=name, opts=opts)
    if described.memory_size < LEAST_NODE_MIB:
        raise SettingsError(
            f"kube-ha:{setting}: {name} has {described.memory_size} MiB of memory; a node needs {LEAST_NODE_MIB} MiB "
            "or more."
        )
    return MachineType(name, "arm64" if "arm64" in described.supported_architectures else "amd64")


def of_pool(pool: NodePool, default: Sequence[str], opts: pulumi.InvokeOptions) -> Sequence[MachineType]:
    """All types that a group of EKS names; where it names none, the best of `default` that its zones have.

    Raises:
        SettingsError: a zone lacks one, or they are of two architectures.
    """
    setting = f"{pool.setting}.types"
    if not pool.types:
        return [of_nodes(default, pool.zones, opts, setting)]
    found = [of_nodes([name], pool.zones, opts, setting) for name in pool.types]
    if odd := [one for one in found if one.architecture != found[0].architecture]:
        raise SettingsError(
            f"kube-ha:{setting}: {odd[0].name} is {odd[0].architecture}, {found[0].name} {found[0].architecture}; a "
            "group boots one image. Make two groups of them."
        )
    return found


def of_workers(
    setting: str, names: Sequence[str], architecture: str, zones: Sequence[str], opts: pulumi.InvokeOptions
) -> Sequence[str]:
    """Those of the types for a group of workers that its zones have.

    Raises:
        SettingsError: a zone has none of them, or one has too little memory or another architecture than the masters,
            whose binaries workers run.
    """
    offers = offered(names, zones, opts)
    if without := lacking(names, zones, offers):
        raise SettingsError(
            f"{setting}: {', '.join(without)} has no {' and no '.join(names)}; add a type that it has, or choose other"
            " zones."
        )
    # Asked for by its name, a type that the region lacks would be an error.
    found = [name for name in names if offers[name]]
    for name in found:
        described = ec2.get_instance_type(instance_type=name, opts=opts)
        if described.memory_size < LEAST_WORKER_MIB:
            raise SettingsError(
                f"{setting}: {name} has {described.memory_size} MiB of memory; a worker needs {LEAST_WORKER_MIB} MiB or"
                " more."
            )
        if architecture not in {ARCHITECTURES.get(one) for one in described.supported_architectures}:
            raise SettingsError(
                f"{setting}: {name} is {', '.join(described.supported_architectures)}, the stack's control plane is"
                f" {architecture}; all run the same binaries."
            )
    return found
