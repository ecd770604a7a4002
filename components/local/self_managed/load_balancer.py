"""The load balancer of a local control plane: two machines with a proxy and Keepalived, one virtual address."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pulumi

from kube_ha.components.local.self_managed.addresses import Balancer
from kube_ha.components.local.self_managed.machines import MachineGroup, MachineGroupArgs, Slot
from kube_ha.node.boot.machine import Proxy, Role

ENVOY_MB: Final = 128
"""Its binary has 102 MiB, which count against the machine that fetched it for as long as they are cached."""


@dataclass(frozen=True, kw_only=True)
class LoadBalancerArgs:
    """The inputs of a load balancer."""

    network: pulumi.Input[str]
    image: Path
    proxy: Proxy
    balancers: Sequence[Balancer]
    user_data: pulumi.Input[str]
    """Of both: a balancer finds its own name in what the cloud says of it."""
    needs: Sequence[pulumi.Resource] = ()
    """As `MachineGroupArgs` has it."""


class LoadBalancer(pulumi.ComponentResource):
    """Balancers in two zones, so that neither a machine nor a zone takes the endpoint away."""

    group: MachineGroup

    def __init__(self, name: str, args: LoadBalancerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:local:LoadBalancer", name, None, opts)
        self.group = MachineGroup(
            name,
            MachineGroupArgs(
                network=args.network,
                role=Role.BALANCER,
                image=args.image,
                user_data=args.user_data,
                more_memory_mb=ENVOY_MB if args.proxy is Proxy.ENVOY else 0,
                needs=args.needs,
                slots=[
                    Slot(machine=balancer.name, zone=balancer.zone, address=balancer.address, edge=True)
                    for balancer in args.balancers
                ],
            ),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})
