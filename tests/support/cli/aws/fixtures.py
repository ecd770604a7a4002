"""Fixtures and helpers for a local AWS emulator."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from kube_ha.cli.clouds.aws import check
from kube_ha.operations.clouds.aws.session import Aws
from tests.emulation.providers.aws.kind import tag_list, tag_specification

SessionFactory = Callable[..., Aws]
REGION = "eu-west-1"


@pytest.fixture
def ask(emulated: str, monkeypatch: pytest.MonkeyPatch) -> SessionFactory:
    """Return a factory for sessions. Its keyword arguments are the `aws:` settings of a stack file."""
    monkeypatch.setenv("AWS_ENDPOINT_URL", emulated)
    return lambda **config: Aws(REGION, config)


@pytest.fixture
def aws(ask: SessionFactory, monkeypatch: pytest.MonkeyPatch) -> Aws:
    """Return a session that `kube-ha check` also uses."""
    session = ask()
    monkeypatch.setattr(check, "Aws", lambda *_: session)
    return session


def replace_client(aws: Aws, service: str, fake: Any) -> None:
    """Replace the emulator's client for one service with a fake."""
    real = aws.client
    aws.client = lambda name: fake if name == service else real(name)  # type: ignore[method-assign]


def tagged(kind: str, tags: Mapping[str, str]) -> dict[str, Any]:
    """Return the EC2 request parameter that tags a new resource."""
    return {"TagSpecifications": tag_specification(kind, tags)}


def launch(aws: Aws, count: int, tags: Mapping[str, str], kind: str = "m1.small") -> list[str]:
    """Launch instances and return their IDs."""
    request = {"ImageId": "ami-12c6146b", "InstanceType": kind, "MinCount": count, "MaxCount": count}
    response = aws.client("ec2").run_instances(**request, **tagged("instance", tags))
    return [instance["InstanceId"] for instance in response["Instances"]]


def new_subnet(aws: Aws, cidr: str = "172.20.0.0/24") -> dict[str, Any]:
    """Create a VPC with one subnet in the first zone, and return the subnet."""
    ec2 = aws.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.20.0.0/16")["Vpc"]["VpcId"]
    return dict(ec2.create_subnet(VpcId=vpc, CidrBlock=cidr, AvailabilityZone=f"{REGION}a")["Subnet"])


def new_balancer(aws: Aws, name: str, tags: Mapping[str, str]) -> str:
    """Create a network load balancer and return its ARN."""
    request = {"Name": name, "Type": "network", "Subnets": [new_subnet(aws)["SubnetId"]], "Tags": tag_list(tags)}
    return str(aws.client("elbv2").create_load_balancer(**request)["LoadBalancers"][0]["LoadBalancerArn"])
