"""Find what keeps a self-managed cluster from working in an existing VPC. Makes no API calls."""

from collections.abc import Iterator
from typing import Final

from kube_ha.components.aws.existing_network import NetworkInfo
from kube_ha.components.aws.policies import CLUSTER_TAG
from kube_ha.node.network.cni import NODE_PREFIX
from kube_ha.settings.stack import Settings

SETTING: Final = "kube-ha:network.existing"


def find(network: NetworkInfo, settings: Settings, *, cluster: str, account: str) -> Iterator[str]:
    if vpc := network.vpc:
        yield from vpc.overlaps(settings.network.ranges)
        if vpc.owner not in ("", account):
            yield (
                f"{SETTING}.vpc: account {vpc.owner} owns {vpc.id}, so account {account} may not add the routes,"
                " address reservations and private DNS zone of the cluster. Use a VPC of this account, or EKS."
            )
    for table, subnet in {subnet.table_id: subnet for subnet in network.private.values()}.items():
        if subnet.table_cluster not in ("", cluster):
            yield (
                f"{SETTING}.privateSubnets: cluster {subnet.table_cluster} already uses {table}, the route table of"
                f" {subnet.id}. Choose a subnet with another route table. If that cluster no longer exists, delete"
                f" the table's tag {CLUSTER_TAG}."
            )
        for route in subnet.routes:
            is_to_a_node = route.is_to_interface and route.destination.prefixlen == NODE_PREFIX
            for name, block in settings.network.ranges.items():
                # A wider route, such as 10.0.0.0/8, does not show that anything uses these addresses.
                if route.destination.subnet_of(block) and not (is_to_a_node and name == "podCidr"):
                    yield (
                        f"kube-ha:network.{name}: {block} contains {route.destination}, for which {table} has a"
                        " route. Pods could not reach that network. Choose a range that your networks do not use."
                    )
