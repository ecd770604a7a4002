"""A stack whose load balancer is the team's own: it makes none, and everything names the team's."""

import pytest

from kube_ha.settings.stack import Settings
from tests.support.aws.stacks import machine_documents, register
from tests.support.program.recorder import Registration, of_type, plane
from tests.support.program.stacks import settings_of

OFFICE = "198.51.100.0/24"


def settings(endpoint: str) -> Settings:
    return settings_of("small-aws", loadBalancer={"endpoint": endpoint, "cidrs": [OFFICE]})


@pytest.fixture(scope="module")
def found() -> list[Registration]:
    return register("small-aws", settings("api.example.com:8443"))


def test_the_stack_makes_none(found: list[Registration]) -> None:
    assert not [one.name for one in found if one.type.startswith("aws:lb/")]
    assert not any(group.inputs.get("targetGroupArns") for group in of_type(found, "autoscaling/group:Group").values())


def test_machines_certificates_and_clients_name_the_teams(found: list[Registration]) -> None:
    documents = machine_documents(found)
    assert documents
    for machine in documents.values():
        assert machine["kubernetes"]["endpoint"] == "api.example.com:8443"
        assert "api.example.com" in machine["kubernetes"]["certificate_names"]
    assert plane(found).outputs["endpoint"] == "https://api.example.com:8443"


@pytest.mark.parametrize(("endpoint", "kind"), [("api.example.com", "CNAME"), ("192.0.2.10", "A")])
def test_the_stacks_own_name_of_the_api_leads_there(endpoint: str, kind: str) -> None:
    record = of_type(register("small-aws", settings(endpoint)), "route53/record:Record")["small-aws-api"].inputs
    assert (record["type"], record["records"]) == (kind, [endpoint])


def test_it_reaches_the_masters_and_they_it(found: list[Registration]) -> None:
    ingress = of_type(found, "vpc/securityGroupIngressRule:SecurityGroupIngressRule")
    clients = [one.inputs for name, one in ingress.items() if "masters-clients" in name]
    assert {one["cidrIpv4"]: one["toPort"] for one in clients} == {"10.77.0.0/16": 6443, OFFICE: 6443}
    egress = of_type(found, "vpc/securityGroupEgressRule:SecurityGroupEgressRule")["small-aws-masters-endpoint"].inputs
    assert (egress["cidrIpv4"], egress["fromPort"], egress["toPort"]) == ("0.0.0.0/0", 8443, 8443)
