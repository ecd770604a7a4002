"""A public endpoint is for the named clients; machines and pods go on by the private one."""

import pytest

from tests.support.aws.stacks import machine_documents, register
from tests.support.program.recorder import Registration, of_type, plane
from tests.support.program.stacks import settings_of

OFFICE = "198.51.100.0/24"
LONGEST = "a-stack-name-of-24-chars"


@pytest.fixture(scope="module")
def found() -> list[Registration]:
    settings = settings_of("small-aws")
    balancer = type(settings.load_balancer).model_construct(public=True, cidrs=(OFFICE,))
    return register(LONGEST, settings.model_copy(update={"load_balancer": balancer}))


def test_there_is_a_public_load_balancer_beside_the_private_one(found: list[Registration]) -> None:
    balancers = of_type(found, "lb/loadBalancer:LoadBalancer")
    assert {name: one.inputs["internal"] for name, one in balancers.items()} == {
        LONGEST: True,
        f"{LONGEST}-public": False,
    }
    for name, one in balancers.items():
        kind = "public" if name.endswith("-public") else "private"
        assert all(f"{LONGEST}-{kind}-eu-west-1" in subnet for subnet in one.inputs["subnets"])


def test_its_names_fit_also_after_the_longest_name_of_a_stack(found: list[Registration]) -> None:
    for kind in ("lb/loadBalancer:LoadBalancer", "lb/targetGroup:TargetGroup"):
        named = of_type(found, kind)[f"{LONGEST}-public"].inputs["name"]
        assert len(named) <= 32, "what AWS takes"


def test_both_send_to_every_master(found: list[Registration]) -> None:
    arns = {one.inputs["arn"] for one in of_type(found, "lb/targetGroup:TargetGroup").values()}
    assert len(arns) == 2
    assert all(
        set(group.inputs["targetGroupArns"]) == arns for group in of_type(found, "autoscaling/group:Group").values()
    )


def test_machines_take_the_private_way_and_certificates_have_both_names(found: list[Registration]) -> None:
    private, public = (f"{name}.elb.eu-west-1.amazonaws.com" for name in (LONGEST, f"{LONGEST}-public"))
    for machine in machine_documents(found).values():
        assert machine["kubernetes"]["endpoint"] == f"{private}:6443"
        assert {private, public} < set(machine["kubernetes"]["certificate_names"])
    assert plane(found).outputs["endpoint"] == f"https://{public}:6443"


def test_only_the_named_clients_and_the_network_reach_it(found: list[Registration]) -> None:
    rules = of_type(found, "vpc/securityGroupIngressRule:SecurityGroupIngressRule")
    clients = {one.inputs["cidrIpv4"] for name, one in rules.items() if "load-balancer-clients" in name}
    assert clients == {"10.77.0.0/16", OFFICE}


def test_it_waits_for_the_internet_gateway_without_which_aws_refuses_it(found: list[Registration]) -> None:
    public = of_type(found, "lb/loadBalancer:LoadBalancer")[f"{LONGEST}-public"]
    assert any(":InternetGateway::" in urn for urn in public.dependencies)
