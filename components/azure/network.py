"""Virtual network of an AKS cluster, with one subnet for the nodes and one for the API server."""

from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Final

import pulumi
from pulumi_azure_native import network

from kube_ha.components.azure.placement import Placement
from kube_ha.components.azure.virtual_network import AKS_DELEGATION, API_SERVER_PREFIX, STORAGE, Outbound

NODES_PREFIX: Final = 18
"""Prefix length of the node subnet. A /18 has about 16,000 addresses.

Only nodes use these addresses, including the extra nodes that exist during an upgrade. Pods use a separate range.
"""


@dataclass(frozen=True, kw_only=True)
class NetworkArgs:
    place: Placement
    cidr: IPv4Network
    """Address range of the network, which must be a /16."""


class Network(pulumi.ComponentResource):
    """Azure virtual network with one subnet for the AKS nodes and one for the API server. Both span all zones.

    The subnets have no network security group (NSG). AKS manages its own NSG on the nodes, which blocks inbound traffic
    except to Services of type LoadBalancer. A second NSG on the subnet would silently block those Services.
    """

    nodes_subnet: pulumi.Output[str]
    api_server_subnet: pulumi.Output[str]
    outbound = Outbound.LOAD_BALANCER

    def __init__(self, name: str, args: NetworkArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Network", name, None, opts)
        self.args = args
        virtual_network = network.VirtualNetwork(
            name,
            **args.place.arguments,
            address_space=network.AddressSpaceArgs(address_prefixes=[str(args.cidr)]),
            opts=pulumi.ResourceOptions(parent=self),
        )
        nodes_cidr, api_server_cidr = subnet_ranges(args.cidr)
        nodes = network.Subnet(
            f"{name}-nodes",
            subnet_name="nodes",
            resource_group_name=args.place.resource_group,
            virtual_network_name=virtual_network.name,
            address_prefix=str(nodes_cidr),
            # Backups reach their storage account without leaving Azure's network.
            service_endpoints=[network.ServiceEndpointPropertiesFormatArgs(service=STORAGE)],
            opts=pulumi.ResourceOptions(parent=virtual_network),
        )
        api_server = network.Subnet(
            f"{name}-api-server",
            subnet_name="api-server",
            resource_group_name=args.place.resource_group,
            virtual_network_name=virtual_network.name,
            address_prefix=str(api_server_cidr),
            delegations=[
                network.DelegationArgs(name="aks", service_name=AKS_DELEGATION),
            ],
            # Azure changes only one subnet of a network at a time.
            opts=pulumi.ResourceOptions(parent=virtual_network, depends_on=[nodes]),
        )
        self.nodes_subnet, self.api_server_subnet = nodes.id, api_server.id
        self.register_outputs({"nodesSubnet": self.nodes_subnet, "apiServerSubnet": self.api_server_subnet})


def subnet_ranges(cidr: IPv4Network) -> tuple[IPv4Network, IPv4Network]:
    *_, last = cidr.subnets(new_prefix=API_SERVER_PREFIX)
    return next(cidr.subnets(new_prefix=NODES_PREFIX)), last
