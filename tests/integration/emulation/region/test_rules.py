"""Tests of the translation from security groups to nftables rules."""

import subprocess
import sys

import pytest

from tests.emulation.runs.region.listing import LoadBalancer, NetworkResources
from tests.emulation.runs.region.rules import ruleset
from tests.support.emulation.region.instances import instance

MASTERS = {
    "GroupId": "sg-masters",
    "IpPermissions": [
        {"IpProtocol": "tcp", "FromPort": 6443, "ToPort": 6443, "IpRanges": [{"CidrIp": "10.77.0.0/16"}]},
        {"IpProtocol": "icmp", "FromPort": 3, "ToPort": 4, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]},
    ],
    "IpPermissionsEgress": [
        {"IpProtocol": "tcp", "FromPort": 2379, "ToPort": 2381, "UserIdGroupPairs": [{"GroupId": "sg-members"}]},
        {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "PrefixListIds": [{"PrefixListId": "pl-s3"}]},
    ],
}
MEMBERS = {
    "GroupId": "sg-members",
    "IpPermissions": [{"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": "sg-masters"}]}],
    "IpPermissionsEgress": [],
}
LISTS = {"pl-s3": ["52.218.0.0/17"]}
BALANCER = LoadBalancer("arn", "api.elb", ("10.77.31.254",), ("sg-balancer",))
BALANCERS = {
    "GroupId": "sg-balancer",
    "IpPermissions": [
        {"IpProtocol": "tcp", "FromPort": 6443, "ToPort": 6443, "IpRanges": [{"CidrIp": "10.77.0.0/16"}]}
    ],
    "IpPermissionsEgress": [],
}
NETWORK = NetworkResources([MASTERS, MEMBERS, BALANCERS], LISTS, [BALANCER], {})
INSTANCES = [instance(1, security_groups=("sg-masters",)), instance(2, security_groups=("sg-members",))]


def lines(chain: str) -> list[str]:
    """Return the rules of one chain."""
    text = ruleset(INSTANCES, NETWORK)
    return text.partition(f"chain {chain} {{\n")[2].partition("\n}")[0].splitlines()


def test_machine_accepts_only_traffic_that_its_security_groups_allow() -> None:
    assert lines(f"in-p{INSTANCES[0].id[-12:]}") == [
        "ip saddr { 10.77.0.0/16 } tcp dport 6443-6443 return",
        "ip saddr { 0.0.0.0/0 } icmp type 3 icmp code 4 return",
        "drop",
    ]


def test_group_and_prefix_list_references_resolve_to_addresses() -> None:
    assert lines(f"out-p{INSTANCES[0].id[-12:]}") == [
        "ip daddr { 10.77.17.2 } tcp dport 2379-2381 return",
        "ip daddr { 52.218.0.0/17 } tcp dport 443-443 return",
        "drop",
    ]
    assert lines(f"in-p{INSTANCES[1].id[-12:]}") == ["ip saddr { 10.77.17.1 } return", "drop"]


def test_foreign_source_addresses_pass_only_without_the_source_check() -> None:
    text = ruleset([instance(1), instance(2, checks_source=False)], NETWORK)
    assert f'iifname "p{instance(1).id[-12:]}" ip saddr != {{ 10.77.17.1 }} drop' in text
    assert f'iifname "p{instance(2).id[-12:]}" ip saddr' not in text


def test_zone_partition_also_drops_established_connections() -> None:
    text = ruleset([instance(1, cut=True), instance(2)], NETWORK)
    for hook in ("forward", "services", "balancers"):
        chain = text.partition(f"chain {hook} ")[2].partition("\n}")[0]
        dropped, allowed = chain.index(f'name "p{instance(1).id[-12:]}"'), chain.index("ct state established")
        assert dropped < allowed
        assert chain[dropped:allowed].rstrip().endswith("drop")


def test_kernel_accepts_the_ruleset() -> None:
    text = ruleset([*INSTANCES, instance(3, cut=True)], NETWORK)
    command = ["unshare", "--net", "nft", "--check", "--file", "-"]
    try:
        result = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        pytest.skip("no unshare here")
    if "Operation not permitted" in result.stderr or "not found" in result.stderr:
        pytest.skip(f"{sys.platform}: {result.stderr.strip()}")
    assert result.returncode == 0, result.stderr
