"""Each condition of a network team's VPC either works, or is refused before anything is created."""

import json
from pathlib import Path

import pulumi
import pytest

from tests.support.aws.existing_network import SUBNETS, AwsWithExistingVpc
from tests.support.aws.stacks import register
from tests.support.program.recorder import inputs_of
from tests.support.program.stacks import settings_of

ANYWHERE = "0.0.0.0/0"


def deploy(stack="prod-aws", *, vpc=(), table=(), network=(), **settings):
    aws = AwsWithExistingVpc()
    look_up_table = aws.answers["aws:ec2/getRouteTable:getRouteTable"]
    aws.answers["aws:ec2/getVpc:getVpc"] |= dict(vpc)
    aws.answers["aws:ec2/getRouteTable:getRouteTable"] = lambda asked: look_up_table(asked) | dict(table)
    network = {"existing": {"vpc": "vpc-1", "privateSubnets": SUBNETS}, **dict(network)}
    return register(stack, settings_of(stack, network=network, **settings), aws=aws)


def ranges(*blocks, state="associated"):
    return {"cidrBlockAssociations": [{"cidrBlock": block, "state": state} for block in blocks]}


def route(destination, interface=""):
    return {"routes": [{"cidrBlock": ""}, {"cidrBlock": destination, "networkInterfaceId": interface}]}


def rules(found, direction, group):
    listed = inputs_of(found, f"SecurityGroup{direction}Rule").values()
    own = [rule for rule in listed if group in rule["securityGroupId"] and "cidrIpv4" in rule]
    summaries = [(rule["ipProtocol"], rule.get("fromPort"), rule["cidrIpv4"]) for rule in own]
    assert len(summaries) == len(set(summaries)), "EC2 refuses a duplicate rule"
    return set(summaries)


SECONDARY = {"cidrBlock": "10.20.0.0/24", **ranges("10.20.0.0/24", "172.20.0.0/20", "100.64.0.0/16")}


@pytest.mark.parametrize("clients", [[], ["172.20.0.0/20"]])
def test_machines_in_a_secondary_range_reach_each_other(clients):
    found = deploy(vpc=SECONDARY, loadBalancer={"cidrs": clients})
    admitted = {cidr for _, port, cidr in rules(found, "Ingress", "balancer") if port == 6443}
    assert admitted == {"10.20.0.0/24", "172.20.0.0/20"}
    assert ("-1", None, "172.20.0.0/20") in rules(found, "Ingress", "workers")
    assert ("tcp", 10250, "172.20.0.0/20") in rules(found, "Egress", "masters")


def test_eks_admits_the_secondary_range_of_its_subnets():
    assert ("tcp", 443, "172.20.0.0/20") in rules(deploy("prod-eks", vpc=SECONDARY), "Ingress", "endpoint")


def test_machines_reach_resolvers_time_servers_and_the_servers_in_the_settings():
    found = deploy(
        network={"egress": [{"port": 514, "protocol": "udp", "cidr": "10.1.0.0/24"}, {"port": 443}, {"port": 53}]},
        proxy={"http": "http://proxy.example.com:3128", "https": "socks5://proxy.example.com"},
        registries=[{"host": "registry.example.com:5000", "mirrors": ["http://mirror.example.com", "other:3128"]}],
        authentication={"oidc": {"issuerUrl": "https://id.example.com:8443/a", "clientId": "a"}},
    )
    shared = {("tcp", 53, ANYWHERE), ("udp", 53, ANYWHERE), ("udp", 123, ANYWHERE), ("udp", 514, "10.1.0.0/24")}
    assert rules(found, "Egress", "members") == {*shared, ("tcp", 443, ANYWHERE), ("icmp", 3, ANYWHERE)}
    assert rules(found, "Egress", "masters") >= shared | {("tcp", p, ANYWHERE) for p in (3128, 1080, 5000, 80, 8443)}


@pytest.mark.parametrize(
    ("condition", "message"),
    [
        ({"vpc": {"ownerId": "999999999999"}}, "account 999999999999 owns vpc-1"),
        ({"vpc": ranges("10.244.0.0/16")}, "podCidr: 10.244.0.0/16 overlaps 10.244.0.0/16, a secondary range"),
        ({"vpc": ranges("10.96.8.0/24"), "stack": "prod-eks"}, "serviceCidr: 10.96.0.0/16 overlaps 10.96.8.0/24"),
        ({"table": {"tags": {"kube-ha:cluster": "shop"}}}, "cluster shop already uses rtb-1"),
        ({"table": route("10.244.8.0/24")}, "podCidr: 10.244.0.0/16 contains 10.244.8.0/24"),
        ({"table": route("10.244.0.0/20", "eni-vpn")}, "podCidr: 10.244.0.0/16 contains 10.244.0.0/20"),
        ({"table": route("10.96.0.0/16")}, "serviceCidr: 10.96.0.0/16 contains 10.96.0.0/16"),
    ],
)
def test_a_conflict_is_refused(condition, message):
    with pytest.raises(pulumi.RunError, match=message):
        deploy(**condition)


@pytest.mark.parametrize(
    "condition",
    [
        {"vpc": ranges("10.244.0.0/16", state="disassociated")},
        {"table": {"tags": {"kube-ha:cluster": "prod-aws"}, **route("10.244.3.0/24", "eni-node")}},
        {"table": route("10.0.0.0/8")},
    ],
)
def test_without_a_conflict_the_agents_get_the_ids_of_the_route_tables(condition):
    (upload,) = (item.inputs for item in deploy(**condition) if item.inputs.get("key") == "agent/size.json")
    assert json.loads(Path(upload["source"].path).read_text())["route_tables"] == ["rtb-1", "rtb-2"]
