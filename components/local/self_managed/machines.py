"""Machine groups of a local control plane, and the volumes that are kept when a machine is replaced."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import pulumi

from kube_ha.components.deployed import Deployed
from kube_ha.components.inputs import unknown
from kube_ha.local.cloud.specs import WORKER
from kube_ha.local.provider import resources as local
from kube_ha.node.base.machine import Role
from kube_ha.settings.self_managed import LOCAL_DISK_GB
from kube_ha.toolchain.machines.artifacts import NOT_DOWNLOADED

MEMORY_MB: Final[Mapping[str, int]] = {Role.MASTER: 2048, Role.MEMBER: 512, Role.BALANCER: 256, WORKER: 1024}
"""Maps each machine role to the memory limit of one machine.

Each limit is at least twice the measured usage (docs/measurements.md).
"""

VOLUME_MB: Final = LOCAL_DISK_GB * 1024
"""Default size of an etcd member's volume: enough for etcd's 8 GiB quota plus defragmentation.

The volume is a sparse file, so only used space is allocated.
"""


@dataclass(frozen=True, kw_only=True)
class Slot:
    """The fixed name, zone and address of one machine in a group. A replacement machine gets the same values."""

    machine: str
    zone: str
    address: str
    edge: bool = False


@dataclass(frozen=True, kw_only=True)
class MachineGroupArgs:
    network: pulumi.Input[str]
    role: str
    """Role of the group's machines: a `Role` value or `WORKER`. Workers do not run the kube-ha agent."""
    image: Path
    user_data: pulumi.Input[str]
    slots: Sequence[Slot]
    more_memory_mb: int = 0
    deployed: Deployed = field(default_factory=Deployed)
    durable: bool = False
    """Whether each machine has a persistent volume. Machines that run an etcd member need a volume."""
    volume_mb: int = VOLUME_MB
    needs: Sequence[pulumi.Resource] = ()
    """Resources that the machines depend on. Pulumi creates these resources first and deletes them last.

    This field exists because Pulumi does not pass a component's `depends_on` to its children.
    """


class MachineGroup(pulumi.ComponentResource):
    """A group of machines with the same role. The group replaces failed machines automatically."""

    name: str
    template: pulumi.Output[str]
    """Hash of the group's user data, image and memory size. A machine that booted with another hash is outdated."""
    machines: Sequence[str]

    def __init__(self, name: str, args: MachineGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:local:MachineGroup", name, None, opts)
        self._deployed = args.deployed
        group = local.MachineGroup(
            name,
            local.MachineGroupArgs(
                name=name,
                network=args.network,
                role=str(args.role),
                image=unknown() if args.image == NOT_DOWNLOADED else str(args.image),
                user_data=args.user_data,
                memory_mb=MEMORY_MB[args.role] + args.more_memory_mb,
                rolling=True if args.role == WORKER else None,
                slots=[
                    local.SlotArgs(
                        machine=slot.machine,
                        zone=slot.zone,
                        address=slot.address,
                        edge=slot.edge,
                        volume=self.volume(slot, args.network, args.volume_mb).name if args.durable else None,
                    )
                    for slot in args.slots
                ],
            ),
            opts=pulumi.ResourceOptions(parent=self, depends_on=args.needs),
        )
        self.name = name
        self.template = group.template
        self.machines = [slot.machine for slot in args.slots]
        self.register_outputs({"template": self.template})

    def volume(self, slot: Slot, network: pulumi.Input[str], size_mb: int) -> local.Volume:
        return local.Volume(
            self._deployed.unique_name("local:index:Volume", slot.machine),
            local.VolumeArgs(name=slot.machine, network=network, zone=slot.zone, size_mb=size_mb),
            opts=pulumi.ResourceOptions(parent=self, protect=True),
        )
