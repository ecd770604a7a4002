"""The network of a local control plane: one subnet for the load balancers and one per zone, connected by a router."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from kube_ha.local.provider import resources as local


@dataclass(frozen=True, kw_only=True)
class NetworkArgs:
    cidr: str
    zones: Sequence[str]


class Network(pulumi.ComponentResource):
    """An emulated network on this host, with one subnet per zone. Tests can cut the connection between zones."""

    id: pulumi.Output[str]
    """Name that machines, volumes, secrets and buckets use to refer to this network."""

    def __init__(self, name: str, args: NetworkArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:local:Network", name, None, opts)
        network = local.Network(
            name,
            local.NetworkArgs(name=name, cidr=args.cidr, zones=args.zones),
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.id = network.name
        self.register_outputs({"id": self.id})
