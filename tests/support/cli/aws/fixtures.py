"""An emulated AWS on this machine, and a session there."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from kube_ha.cli.aws import check
from kube_ha.cli.aws.session import Aws
from tests.emulation.providers.aws.kind import tag_list, tag_specification

Ask = Callable[..., Aws]
REGION = "eu-west-1"


@pytest.fixture
def ask(emulated: str, monkeypatch: pytest.MonkeyPatch) -> Ask:
    """Makes a session with what a stack's file says below `aws:`."""
    monkeypatch.setenv("AWS_ENDPOINT_URL", emulated)
    return lambda **said: Aws(REGION, said)


@pytest.fixture
def aws(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> Aws:
    """A session, which `make check` takes too."""
    made = ask()
    monkeypatch.setattr(check, "Aws", lambda *_: made)
    return made


def pretend(aws: Aws, service: str, fake: Any) -> None:
    """Have a service answered by another than the emulator."""
    real = aws.client
    aws.client = lambda asked: fake if asked == service else real(asked)  # type: ignore[method-assign]


def tagged(kind: str, tags: Mapping[str, str]) -> dict[str, Any]:
    """The parameter by which EC2 tags what it makes."""
    return {"TagSpecifications": tag_specification(kind, tags)}


def launch(aws: Aws, count: int, tags: Mapping[str, str], kind: str = "m1.small") -> list[str]:
    """Instances."""
    asked = {"ImageId": "ami-12c6146b", "InstanceType": kind, "MinCount": count, "MaxCount": count}
    made = aws.client("ec2").run_instances(**asked, **tagged("instance", tags))
    return [one["InstanceId"] for one in made["Instances"]]


def new_subnet(aws: Aws, cidr: str = "172.20.0.0/24") -> dict[str, Any]:
    """In the first zone, of a network of its own."""
    ec2 = aws.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.20.0.0/16")["Vpc"]["VpcId"]
    return dict(ec2.create_subnet(VpcId=vpc, CidrBlock=cidr, AvailabilityZone=f"{REGION}a")["Subnet"])


def new_balancer(aws: Aws, name: str, tags: Mapping[str, str]) -> str:
    """Its ARN."""
    asked = {"Name": name, "Type": "network", "Subnets": [new_subnet(aws)["SubnetId"]], "Tags": tag_list(tags)}
    return str(aws.client("elbv2").create_load_balancer(**asked)["LoadBalancers"][0]["LoadBalancerArn"])
