"""Tests of the check that the fixed addresses of etcd members are free in an existing network."""

from typing import Any

import pytest

from kube_ha.cli.clouds.aws import check, existing_network, quotas
from kube_ha.operations.base.finding import Kind
from kube_ha.operations.clouds.aws.session import Aws
from kube_ha.settings.stack import Settings
from tests.support.cli.aws.fixtures import new_subnet, tagged
from tests.support.program.stacks import settings_of

STACK, ZONE, ADDRESS = "dev-aws", "eu-west-1a", "172.20.0.16"


def settings_with_subnet(subnet: dict[str, Any]) -> Settings:
    existing = {"vpc": subnet["VpcId"], "privateSubnets": {ZONE: subnet["SubnetId"]}}
    return settings_of(STACK, network={"existing": existing})


def occupy(aws: Aws, subnet: dict[str, Any], address: str, cluster: str) -> str:
    tags = tagged("network-interface", {"kube-ha:cluster": cluster})
    answer = aws.client("ec2").create_network_interface(SubnetId=subnet["SubnetId"], PrivateIpAddress=address, **tags)
    return str(answer["NetworkInterface"]["NetworkInterfaceId"])


def test_address_in_use_is_reported_with_its_network_interface(aws: Aws, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(quotas, "findings", lambda *_: ())
    monkeypatch.setattr(check, "check_instance_types", lambda *_: ())
    interface = occupy(aws, subnet := new_subnet(aws), ADDRESS, "another")
    assert [
        finding.text
        for finding in check.findings(STACK, settings_with_subnet(subnet), {})
        if finding.kind is Kind.PROBLEM
    ] == [
        f"master-1 needs the IP address {ADDRESS}, but network interface {interface} already uses that address."
        " Release the address, or choose"
        f" another subnet in kube-ha:network.existing.privateSubnets.{ZONE}"
    ]


def test_own_machines_other_addresses_and_other_vpcs_do_not_conflict(aws: Aws) -> None:
    occupy(aws, subnet := new_subnet(aws), ADDRESS, STACK)
    occupy(aws, subnet, "172.20.0.17", "another")
    occupy(aws, new_subnet(aws), ADDRESS, "another")
    assert list(existing_network.findings(aws, STACK, settings_with_subnet(subnet))) == []


def test_address_within_a_delegated_prefix_is_in_use() -> None:
    interface = {"PrivateIpAddresses": [], "Ipv4Prefixes": [{"Ipv4Prefix": "172.20.0.16/28"}]}
    assert existing_network.has_address(interface, "172.20.0.17")
    assert not existing_network.has_address(interface, "172.20.0.32")


def test_too_small_or_missing_subnet_is_a_problem(aws: Aws) -> None:
    small = new_subnet(aws, "172.20.0.0/28")
    for subnet, expected in ((small, "is too small"), ({**small, "SubnetId": "subnet-0123"}, "does not exist")):
        (finding,) = existing_network.findings(aws, STACK, settings_with_subnet(subnet))
        assert finding.kind is Kind.PROBLEM
        assert expected in finding.text


def test_down_deletes_only_the_routes_to_the_clusters_deleted_nodes(aws: Aws) -> None:
    ec2, subnet = aws.client("ec2"), new_subnet(aws)
    table = ec2.create_route_table(VpcId=subnet["VpcId"])["RouteTable"]["RouteTableId"]
    gone, alive = (occupy(aws, subnet, address, STACK) for address in (ADDRESS, "172.20.0.17"))
    for cidr, interface in {"10.244.1.0/24": gone, "10.244.2.0/24": alive, "192.168.0.0/24": gone}.items():
        ec2.create_route(RouteTableId=table, DestinationCidrBlock=cidr, NetworkInterfaceId=interface)
    ec2.delete_network_interface(NetworkInterfaceId=gone)
    tags = [
        {"type": "aws:ec2/tag:Tag", "outputs": {"key": "kube-ha:pods", "resourceId": id_}} for id_ in (table, "rtb-0")
    ]
    assert list(existing_network.delete_pod_routes(aws, tags, settings_of(STACK).network.pod_cidr)) == []
    routes = ec2.describe_route_tables(RouteTableIds=[table])["RouteTables"][0]["Routes"]
    assert {r["DestinationCidrBlock"] for r in routes if "NetworkInterfaceId" in r} == {
        "10.244.2.0/24",
        "192.168.0.0/24",
    }
