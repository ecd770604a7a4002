"""Manages the routes to pods in the VPC's route tables."""

import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.node.base.cloud import BROKEN_ROUTE, CloudError, NotFoundError

Tables = list[dict[str, Any]]

FILTER_VALUES: Final = 150
"""Number of IDs to put in one EC2 filter. EC2 allows 200 values in all filters of a request together."""

REUSE_SECONDS: Final = 30.0
"""Time for which a listing of the route tables is reused for changes. Listing large tables is slow."""


class PodRoutes:
    """The pod routes in the tables that `table_ids` returns, or else in those with `tags`. `ec2` is a boto3 client."""

    def __init__(self, ec2: Any, tags: dict[str, str], table_ids: Callable[[], Sequence[str]] = tuple) -> None:
        self._ec2, self._table_ids = ec2, table_ids
        self._filters = filters({f"tag:{key}": value for key, value in tags.items()})
        self._targets: dict[str, dict[str, str]] = {}
        """Maps each route table's ID to its routes, as last listed or changed by this object."""
        self._networks: list[str] = []
        self._listed_at = float("-inf")
        self._addresses: dict[str, str] = {}
        """Maps the ID of each network interface that a route points to, to its Node's IP address."""

    def set_route(self, cidr: str, interface: str) -> None:
        # EC2 drops pod traffic unless the source/destination check is disabled.
        self._ec2.modify_network_interface_attribute(NetworkInterfaceId=interface, SourceDestCheck={"Value": False})
        for table, routes in self._recent_targets().items():
            if routes.get(cidr) != interface:
                request = {"RouteTableId": table, "DestinationCidrBlock": cidr, "NetworkInterfaceId": interface}
                if cidr in routes or not self._change("create_route", request, "RouteAlreadyExists"):
                    self._change("replace_route", request)
                routes[cidr] = interface

    def list_routes(self) -> dict[str, str]:
        """Return the routes as a mapping from CIDR to machine address.

        The address is `BROKEN_ROUTE` if the route's interface is deleted, or if the tables disagree.
        """
        tables = self._list_tables()
        routes = [route for table in tables for route in table["Routes"] if route.get("NetworkInterfaceId")]
        active = {route["NetworkInterfaceId"] for route in routes if route.get("State") != "blackhole"}
        known = {interface: address for interface, address in self._addresses.items() if interface in active}
        self._addresses = known | self._look_up({route["NetworkInterfaceId"] for route in routes} - known.keys())
        targets = [routes_of(table) for table in tables]
        return {cidr: self._address_of(cidr, targets) for cidr in set().union(*targets)}

    def delete_route(self, cidr: str, via: str) -> None:
        """Delete the route for `cidr` from all tables, if it points to the address `via` or is broken."""
        targets = self._recent_targets()
        interfaces = {routes[cidr] for routes in targets.values() if cidr in routes}
        self._addresses |= self._look_up(interfaces - self._addresses.keys())
        if self._address_of(cidr, targets.values()) not in (via, BROKEN_ROUTE):
            return
        for table, routes in targets.items():
            if cidr in routes:
                request = {"RouteTableId": table, "DestinationCidrBlock": cidr}
                self._change("delete_route", request, "InvalidRoute.NotFound")
                routes.pop(cidr, None)

    def interface_of(self, address: str) -> str:
        """Return the ID of the network interface that has the IP address `address`.

        Search only the VPC of the cluster's route tables, because other VPCs may use the same address.

        Raises:
            CloudError: No interface has the address.
        """
        self._recent_targets()
        interfaces = self._interfaces({"vpc-id": self._networks, "addresses.private-ip-address": [address]})
        if not interfaces:
            raise CloudError(
                f"cannot create a route to a node's pods, because no network interface has the address {address}"
                " in the cluster's VPC"
            )
        return str(interfaces[0]["NetworkInterfaceId"])

    def _change(self, operation: str, request: Mapping[str, str], tolerated: str = "") -> bool:
        """Send a request. Return False if it fails with the error code `tolerated`, because another node was first."""
        try:
            getattr(self._ec2, operation)(**request)
        except ClientError as error:
            if error.response["Error"]["Code"] != tolerated:
                raise
            return False
        return True

    def _address_of(self, cidr: str, targets: Collection[Mapping[str, str]]) -> str:
        interface, *others = {routes.get(cidr, "") for routes in targets} or {""}
        return BROKEN_ROUTE if others else self._addresses.get(interface, BROKEN_ROUTE)

    def _look_up(self, interfaces: Collection[str]) -> dict[str, str]:
        return {
            interface["NetworkInterfaceId"]: node_address(interface)
            for ids in filter_chunks(interfaces)
            for interface in self._interfaces({"network-interface-id": ids})
        }

    def _interfaces(self, criteria: dict[str, list[str]]) -> list[Any]:
        ec2_filters = [{"Name": name, "Values": values} for name, values in criteria.items()]
        return list(self._ec2.describe_network_interfaces(Filters=ec2_filters)["NetworkInterfaces"])

    def _recent_targets(self) -> dict[str, dict[str, str]]:
        if time.monotonic() - self._listed_at > REUSE_SECONDS:
            self._list_tables()
        return self._targets

    def _list_tables(self) -> Tables:
        wanted = [{"Name": "route-table-id", "Values": list(ids)}] if (ids := self._table_ids()) else self._filters
        tables: Tables = self._ec2.describe_route_tables(Filters=wanted)["RouteTables"]
        if not tables:
            raise NotFoundError(
                f"cannot route traffic to pods, because no route table matches {wanted}. Run `pulumi up --refresh`"
            )
        self._targets = {table["RouteTableId"]: routes_of(table) for table in tables}
        self._networks, self._listed_at = sorted({table["VpcId"] for table in tables}), time.monotonic()
        return tables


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


def filter_chunks(values: Collection[str]) -> Iterator[list[str]]:
    """Yield `values` in lists that fit in an EC2 filter."""
    ordered = sorted(values)
    return (ordered[start : start + FILTER_VALUES] for start in range(0, len(ordered), FILTER_VALUES))
