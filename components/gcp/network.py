"""VPC network of a GKE cluster, with one subnetwork for the nodes and one for the API endpoint.

x.y.0.0/20     nodes of all zones (subnetworks are regional)
x.y.16.0/28    private API endpoint
"""

from dataclasses import dataclass
from ipaddress import IPv4Network
from itertools import islice
from typing import Final

import pulumi
from pulumi_gcp import compute

from kube_ha.components.gcp.ownership import network_description

PODS: Final = "pods"
SERVICES: Final = "services"
"""Name of the subnetwork's secondary IP range for Kubernetes Services."""

NODES_PREFIX: Final = 20
ENDPOINT_PREFIX: Final = 28
FLOW_SAMPLING: Final = 0.5


@dataclass(frozen=True, kw_only=True)
class NetworkArgs:
    region: str
    cidr: IPv4Network
    pod_cidr: str
    service_cidr: str
    flow_logs: bool


class Network(pulumi.ComponentResource):
    network: pulumi.Output[str]
    subnetwork: pulumi.Output[str]
    """ID of the nodes' subnetwork."""
    endpoint_subnetwork: pulumi.Output[str]
    pod_range, service_range = PODS, SERVICES

    def __init__(self, name: str, args: NetworkArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Network", name, None, opts)
        self.name, self.args, self.cidr = name, args, args.cidr
        self.nodes_range, second_range = islice(args.cidr.subnets(new_prefix=NODES_PREFIX), 2)
        self.endpoint_range = next(second_range.subnets(new_prefix=ENDPOINT_PREFIX))
        self.child = pulumi.ResourceOptions(parent=self)
        network = compute.Network(
            name,
            description=network_description(name),
            auto_create_subnetworks=False,
            # Global routing makes dynamic routes available to clients in other regions.
            routing_mode="GLOBAL",
            opts=self.child,
        )
        nodes = self.create_node_subnetwork(network)
        endpoint = compute.Subnetwork(
            f"{name}-endpoint",
            description="kube-ha: the private endpoint of the API",
            region=args.region,
            network=network.id,
            ip_cidr_range=str(self.endpoint_range),
            private_ip_google_access=True,
            opts=self.child,
        )
        nat = self.create_nat(network)
        self.network, self.endpoint_subnetwork = network.id, endpoint.id
        # Nodes pull images when they first boot, so resolve the subnetwork's ID only after Cloud NAT exists.
        self.subnetwork = pulumi.Output.all(nodes.id, nat.id).apply(lambda ids: str(ids[0]))
        self.register_outputs({"network": self.network, "subnetwork": self.subnetwork})

    def create_node_subnetwork(self, network: compute.Network) -> compute.Subnetwork:
        flow_log = compute.SubnetworkLogConfigArgs(
            aggregation_interval="INTERVAL_5_SEC", flow_sampling=FLOW_SAMPLING, metadata="INCLUDE_ALL_METADATA"
        )
        return compute.Subnetwork(
            f"{self.name}-nodes",
            description="kube-ha: nodes, their pods, and services",
            region=self.args.region,
            network=network.id,
            ip_cidr_range=str(self.nodes_range),
            # Nodes reach Google APIs without Cloud NAT.
            private_ip_google_access=True,
            secondary_ip_ranges=[
                compute.SubnetworkSecondaryIpRangeArgs(range_name=PODS, ip_cidr_range=self.args.pod_cidr),
                compute.SubnetworkSecondaryIpRangeArgs(range_name=SERVICES, ip_cidr_range=self.args.service_cidr),
            ],
            log_config=flow_log if self.args.flow_logs else None,
            opts=self.child,
        )

    def create_nat(self, network: compute.Network) -> compute.RouterNat:
        """Create a Cloud NAT gateway. It is regional, so it does not depend on any zone."""
        router = compute.Router(self.name, region=self.args.region, network=network.id, opts=self.child)
        return compute.RouterNat(
            self.name,
            router=router.name,
            region=self.args.region,
            nat_ip_allocate_option="AUTO_ONLY",
            source_subnetwork_ip_ranges_to_nat="ALL_SUBNETWORKS_ALL_IP_RANGES",
            log_config=compute.RouterNatLogConfigArgs(enable=True, filter="ERRORS_ONLY"),
            opts=pulumi.ResourceOptions(parent=router),
        )
