"""Manages the routes to pods in the VPC's route tables."""

from typing import Any

from kube_ha.node.agent.cloud import CloudError

Tables = list[dict[str, Any]]


class PodRoutes:
    """The pod routes in all route tables that have `tags`. `ec2` is a boto3 client."""

    def __init__(self, ec2: Any, tags: dict[str, str]) -> None:
        self._ec2 = ec2
        self._filters = filters({f"tag:{key}": value for key, value in tags.items()})

    def set_route(self, cidr: str, interface: str) -> None:
        # EC2 drops pod traffic unless the source/destination check is disabled.
        self._ec2.modify_network_interface_attribute(NetworkInterfaceId=interface, SourceDestCheck={"Value": False})
        for table in self._tables():
            current = routes_of(table).get(cidr)
            route_key = {"RouteTableId": table["RouteTableId"], "DestinationCidrBlock": cidr}
            if current is None:
                self._ec2.create_route(**route_key, NetworkInterfaceId=interface)
            elif current != interface:
                self._ec2.replace_route(**route_key, NetworkInterfaceId=interface)

    def list_routes(self) -> dict[str, str]:
        """Return the routes as a mapping from CIDR to machine address. Omit routes to deleted interfaces."""
        targets = {cidr: interface for table in self._tables() for cidr, interface in routes_of(table).items()}
        addresses = self._addresses(set(targets.values()))
        return {cidr: addresses[interface] for cidr, interface in targets.items() if interface in addresses}

    def delete_route(self, cidr: str, via: str) -> None:
        """Delete the routes for `cidr` that point to the address `via` or to a deleted interface."""
        for table in self._tables():
            interface = routes_of(table).get(cidr)
            if interface and self._addresses({interface}).get(interface, via) == via:
                self._ec2.delete_route(RouteTableId=table["RouteTableId"], DestinationCidrBlock=cidr)

    def interface_of(self, address: str) -> str:
        """Return the ID of the network interface that has the IP address `address`.

        Search only the VPC of the cluster's route tables, because other VPCs may use the same address.

        Raises:
            CloudError: No interface has the address.
        """
        networks = sorted({table["VpcId"] for table in self._tables()})
        interfaces = (
            self._interfaces({"vpc-id": networks, "addresses.private-ip-address": [address]}) if networks else []
        )
        if not interfaces:
            raise CloudError(
                f"cannot create a route to a node's pods, because no network interface has the address {address}"
                " in the cluster's VPC"
            )
        return str(interfaces[0]["NetworkInterfaceId"])

    def _addresses(self, interfaces: set[str]) -> dict[str, str]:
        descriptions = self._interfaces({"network-interface-id": sorted(interfaces)}) if interfaces else []
        return {interface["NetworkInterfaceId"]: node_address(interface) for interface in descriptions}

    def _interfaces(self, criteria: dict[str, list[str]]) -> list[Any]:
        ec2_filters = [{"Name": name, "Values": values} for name, values in criteria.items()]
        return list(self._ec2.describe_network_interfaces(Filters=ec2_filters)["NetworkInterfaces"])

    def _tables(self) -> Tables:
        return list(self._ec2.describe_route_tables(Filters=self._filters)["RouteTables"])


def routes_of(table: dict[str, Any]) -> dict[str, str]:
    """Return a table's routes to network interfaces, as a mapping from CIDR to interface ID."""
    return {
        route["DestinationCidrBlock"]: route["NetworkInterfaceId"]
        for route in table["Routes"]
        if route.get("NetworkInterfaceId") and route.get("DestinationCidrBlock")
    }


def node_address(interface: dict[str, Any]) -> str:
    """Return the IP address of the Node that uses an EC2 network interface.

    This is the interface's secondary address if it has one, as on etcd machines, and otherwise its primary address.
    """
    addresses = interface["PrivateIpAddresses"]
    reserved = next((entry for entry in addresses if not entry["Primary"]), addresses[0])
    return str(reserved["PrivateIpAddress"])


def filters(criteria: dict[str, str]) -> list[dict[str, Any]]:
    return [{"Name": name, "Values": [value]} for name, value in criteria.items()]
