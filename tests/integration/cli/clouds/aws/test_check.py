"""Tests of the preflight checks of an AWS account."""

from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
from botocore.exceptions import ClientError
from botocore.stub import Stubber

from kube_ha.cli.clouds.aws import check, quotas
from kube_ha.components.aws.needs import requirements
from kube_ha.node.keys.certificates import parse_ca
from kube_ha.operations.base.finding import Kind
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.agent.cas import ca_secret
from tests.support.aws.published.variants import CERTIFICATE
from tests.support.cli.aws.fixtures import REGION, launch, replace_client
from tests.support.cli.engines import finding_texts
from tests.support.program.stacks import settings_of

PROD = settings_of("prod-aws")
NEEDS = requirements(PROD)


def denied(operation: str) -> ClientError:
    return ClientError({"Error": {"Code": "AccessDenied", "Message": "no"}}, operation)


class FakeQuotas:
    """Fake Service Quotas client with a custom vCPU quota. moto has no quotas for EC2."""

    exceptions = SimpleNamespace(NoSuchResourceException=type("NoSuchResourceException", (ClientError,), {}))

    def __init__(self, machines: int, *, readable: bool = True) -> None:
        self.machines, self.readable = machines, readable

    def get_service_quota(self, *, ServiceCode: str, QuotaCode: str) -> dict[str, Any]:  # noqa: N803
        if not self.readable:
            raise denied("GetServiceQuota")
        if QuotaCode != "L-1216C47A":
            raise self.exceptions.NoSuchResourceException({}, "GetServiceQuota")
        return {"Quota": {"Value": float(self.machines)}}

    def get_aws_default_service_quota(self, *, ServiceCode: str, QuotaCode: str) -> dict[str, Any]:  # noqa: N803
        return {"Quota": {"Value": 500.0 if QuotaCode == "L-93826ACB" else 5.0}}


@pytest.fixture
def account(aws: Aws) -> Iterator[Any]:
    """Yield a factory for an account with the given vCPU quota, and terminate all instances after the test."""

    def with_quotas(machines: int = 64, *, readable: bool = True) -> Aws:
        replace_client(aws, "service-quotas", FakeQuotas(machines, readable=readable))
        return aws

    yield with_quotas
    reservations = aws.client("ec2").describe_instances()["Reservations"]
    if machines := [instance["InstanceId"] for reservation in reservations for instance in reservation["Instances"]]:
        aws.client("ec2").terminate_instances(InstanceIds=machines)


def test_default_vcpu_quota_is_too_low_for_prod_aws(account: Any) -> None:
    (line,) = finding_texts(quotas.findings(account(5), "prod-aws", NEEDS), Kind.PROBLEM)
    assert line == (
        "vCPUs of running on-demand instances: the stack needs 11, other resources use 0, and the quota is 5."
        " Request a quota of at least 11 at https://eu-west-1.console.aws.amazon.com/servicequotas/home/services/ec2/quotas/L-1216C47A"
    )


def test_instances_of_the_stack_are_not_counted_twice(account: Any) -> None:
    aws = account(11)
    launch(aws, 3, {"kube-ha:cluster": "prod-aws"}, "m7a.large")
    assert not finding_texts(quotas.findings(aws, "prod-aws", NEEDS), Kind.PROBLEM)
    launch(aws, 1, {"team": "shop"}, "m5.large")
    launch(aws, 1, {"team": "shop"}, "p3.2xlarge")  # counts against a different quota
    (line,) = finding_texts(quotas.findings(aws, "prod-aws", NEEDS), Kind.PROBLEM)
    assert "the stack needs 11, other resources use 2, and the quota is 11. Request a quota of at least 13" in line


def test_elastic_ip_vpc_and_nat_gateway_quotas_are_checked(account: Any) -> None:
    aws = account()
    ec2 = aws.client("ec2")
    made = [ec2.allocate_address(Domain="vpc")["AllocationId"] for _ in range(4)]
    vpcs = [ec2.create_vpc(CidrBlock="10.1.0.0/16")["Vpc"]["VpcId"] for _ in range(4)]
    zone = ec2.create_subnet(VpcId=vpcs[0], CidrBlock="10.1.0.0/24", AvailabilityZone="eu-west-1b")["Subnet"]
    gateways = [ec2.create_nat_gateway(SubnetId=zone["SubnetId"])["NatGateway"]["NatGatewayId"] for _ in range(5)]
    try:
        lines = finding_texts(quotas.findings(aws, "prod-aws", NEEDS), Kind.PROBLEM)
    finally:
        for gateway in gateways:
            ec2.delete_nat_gateway(NatGatewayId=gateway)
        for address in made:
            ec2.release_address(AllocationId=address)
        ec2.delete_subnet(SubnetId=zone["SubnetId"])
        for vpc in vpcs:
            ec2.delete_vpc(VpcId=vpc)
    assert [line.split(",")[0] for line in lines] == [
        "Elastic IP addresses: the stack needs 3",
        "VPCs: the stack needs 1",
        "NAT gateways per zone: the stack needs 1",
    ]


def test_missing_permission_is_only_a_note(account: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    findings = list(quotas.findings(account(readable=False), "prod-aws", NEEDS))
    assert not finding_texts(findings, Kind.PROBLEM)
    (line,) = finding_texts(findings, Kind.NOTE)
    assert (
        "the default quota is only 5. kube-ha could not read this account's actual quota"
        " (GetServiceQuota: AccessDenied)"
    ) in line
    monkeypatch.setattr(quotas.Account, "other_resources", Mock(side_effect=denied("DescribeInstances")))
    findings = list(quotas.findings(account(), "prod-aws", NEEDS))
    assert {finding.kind for finding in findings} == {Kind.NOTE}
    assert (
        "could not check the quota for vCPUs of running on-demand instances (DescribeInstances: AccessDenied)"
        in findings[0].text
    )


def test_all_findings_are_reported_in_one_run(account: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    account(5)
    monkeypatch.setattr(plugin, "find", lambda: None)
    settings = settings_of("prod-aws", machines={"memberType": "m0.tiny"})
    findings = list(check.findings("prod-aws", settings, {}))
    lines = finding_texts(findings, Kind.PROBLEM)
    assert lines[0].startswith(
        "eu-west-1a, eu-west-1b, eu-west-1c does not offer m0.tiny. Set kube-ha:machines.memberType to"
    )
    assert lines[1].startswith("vCPUs of running on-demand instances")
    (access_note,) = finding_texts(findings, Kind.NOTE)
    assert access_note.startswith("the API will be private. Reach it with `kube-ha connect --stack prod-aws`")
    facts = finding_texts(findings, Kind.FACT)
    assert facts[0].startswith(f"using AWS account 123456789012 in {REGION}, logged in as arn:aws:")
    assert any(line.startswith("estimated cost: US$ ") for line in facts)
    assert "        ?  m0.tiny: 5 (price unknown)" in facts


def test_worker_groups_are_checked_and_counted_against_quotas(account: Any) -> None:
    account(11)
    batch = {"name": "batch", "types": ["m0.tiny", "m5.xlarge"], "min": 2, "max": 10, "spot": True}
    settings = settings_of("prod-aws", workers=[{"name": "general"}, batch, {"name": "odd", "types": ["m0.tiny"]}])
    findings = list(check.findings("prod-aws", settings, {}))
    odd, on_demand, spot = finding_texts(findings, Kind.PROBLEM)
    assert odd.startswith(
        "instance type m0.tiny is not available in eu-west-1a, eu-west-1b, eu-west-1c."
        " In kube-ha:workers[2].types, add an instance type that these zones offer"
    )
    assert on_demand.startswith("vCPUs of running on-demand instances: the stack needs 17, other resources use 0")
    assert spot.startswith(
        "vCPUs of running spot instances: the stack needs 8, other resources use 0, and the quota is 5"
    )
    assert any(
        "m5.xlarge: 2 (spot machines, so the price is an upper limit)" in line
        for line in finding_texts(findings, Kind.FACT)
    )


def test_missing_credentials_report_the_fix_and_the_cost_estimate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY")
    findings = list(check.findings("prod-aws", PROD, {}))
    (line,) = finding_texts(findings, Kind.PROBLEM)
    assert line.startswith("no AWS credentials found. Log in with `aws sso login`")
    assert any(finding.text.startswith("estimated cost: US$ ") for finding in findings)


def test_public_endpoint_finding_lists_the_allowed_cidrs() -> None:
    settings = settings_of("small-aws", loadBalancer={"public": True, "cidrs": ["203.0.113.0/24"]})
    assert "will accept connections from 203.0.113.0/24" in check.describe_api_access("small-aws", settings).text


@pytest.mark.parametrize(
    ("blocked", "expected"),
    [
        (None, None),
        ({"BlockPublicAcls": True}, None),
        (
            {"BlockPublicPolicy": True, "RestrictPublicBuckets": True},
            "enforces BlockPublicPolicy and RestrictPublicBuckets",
        ),
    ],
    ids=["nothing", "lists alone", "all"],
)
def test_blocked_public_buckets_are_a_problem_with_pod_identity(
    blocked: dict[str, bool] | None, expected: str | None
) -> None:
    # The emulator does not serve the per-account host name that this S3 API uses.
    def get_public_access_block(**_: str) -> dict[str, Any]:
        if blocked is None:
            raise ClientError({"Error": {"Code": check.NO_BLOCK}}, "GetPublicAccessBlock")
        return {"PublicAccessBlockConfiguration": blocked}

    aws: Any = SimpleNamespace(client=lambda _: SimpleNamespace(get_public_access_block=get_public_access_block))
    findings = list(
        check.check_public_access_block(aws, "123456789012", settings_of("small-aws", addOns={"podIdentity": True}))
    )
    assert [finding.kind for finding in findings] == ([Kind.PROBLEM] if expected else [])
    assert all(expected in finding.text for finding in findings if expected)
    assert not list(check.check_public_access_block(aws, "123456789012", settings_of("small-aws")))


def test_certificate_must_exist_and_be_issued(aws: Aws) -> None:
    def problems(arn: str) -> list[str]:
        return finding_texts(
            check.check_certificate(aws, settings_of("small-aws", loadBalancer={"certificate": arn})), Kind.PROBLEM
        )

    pair = parse_ca(ca_secret("acm"), "api.example.com")
    made = aws.client("acm").import_certificate(Certificate=pair.certificate, PrivateKey=pair.key)["CertificateArn"]
    assert not problems(made)
    (line,) = problems(CERTIFICATE)
    assert line.startswith(
        f"certificate {CERTIFICATE} is not in this account. Set kube-ha:loadBalancer.certificate to an ACM"
    )
    pending = aws.client("acm").request_certificate(DomainName="api.example.com")["CertificateArn"]
    assert f"{pending} is PENDING_VALIDATION" in problems(pending)[0]


@pytest.mark.parametrize(("root", "problems"), [("/dev/xvda", 0), ("/dev/sda1", 1)])
def test_image_whose_root_disk_would_stay_unencrypted_is_a_problem(aws: Aws, root: str, problems: int) -> None:
    ec2, named = aws.client("ec2"), "ami-0123456789abcdef0"
    replace_client(aws, "ec2", ec2)
    with Stubber(ec2) as stub:
        stub.add_response("describe_images", {"Images": [{"RootDeviceName": root}]}, {"ImageIds": [named]})
        findings = check.check_image(aws, settings_of("dev-aws", machines={"image": named}))
        assert len(finding_texts(findings, Kind.PROBLEM)) == problems


@pytest.mark.parametrize(
    ("size", "kinds"), [({"count": 450}, []), ({"count": 451}, [Kind.PROBLEM]), ({"min": 1, "max": 451}, [Kind.NOTE])]
)
def test_route_quota_must_hold_every_node(account: Any, size: dict[str, int], kinds: list[Kind]) -> None:
    settings = settings_of("prod-aws", workers=[{"name": "general", **size}])
    findings = list(check.check_routes(account(), "prod-aws", settings, NEEDS))
    assert [finding.kind for finding in findings] == kinds
    assert all("routes per route table: the stack needs 502" in finding.text for finding in findings)
