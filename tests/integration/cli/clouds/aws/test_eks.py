"""Tests of the EKS preflight checks: versions, zones, quota for rolling updates, and the token command."""

import shutil
from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Any

import pytest

from kube_ha.cli.clouds.aws import check, eks, quotas
from kube_ha.components.aws import needs
from kube_ha.operations.base.finding import Finding, Kind
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.cli.aws.fixtures import replace_client
from tests.support.cli.engines import finding_texts
from tests.support.program.stacks import settings_of, workers

ZONES = {"eu-west-1a", "eu-west-1b", "eu-west-1c"}
OFFERS = {"m4.large": {"eu-west-1b"}}


def cluster_version(version: str, status: str = "STANDARD_SUPPORT", *, default: bool = False) -> dict[str, Any]:
    return {
        "clusterVersion": version,
        "versionStatus": status,
        "defaultVersion": default,
        "endOfStandardSupportDate": datetime(2027, 8, 2, tzinfo=UTC),
        "endOfExtendedSupportDate": datetime(2028, 8, 2, tzinfo=UTC),
    }


@pytest.fixture
def region(aws: Aws, monkeypatch: pytest.MonkeyPatch) -> Aws:
    """Return a region with fake EKS versions, which moto lacks, and a quota of 12 vCPUs."""
    versions = [cluster_version("1.32", eks.EXTENDED), cluster_version("1.35", default=True), cluster_version("1.36")]
    client = aws.client("eks")
    client.describe_cluster_versions = lambda: {"clusterVersions": versions}
    replace_client(aws, "eks", client)
    monkeypatch.setattr(quotas, "limit_of", lambda *_: (12, ""))
    monkeypatch.setattr(shutil, "which", lambda _: None)
    return aws


@pytest.mark.parametrize(
    ("stack", "version", "kind", "expected"),
    [
        (
            "prod-eks",
            None,
            Kind.FACT,
            "1.35 is in standard support until 02 August 2027. After that, it costs an extra",
        ),
        ("small-eks", "1.36", Kind.FACT, "After that, EKS upgrades it automatically"),
        ("prod-eks", "1.32", Kind.NOTE, "until 02 August 2028, which costs an extra US$ 365 per month"),
        ("prod-eks", "1.37", Kind.PROBLEM, "not offer Kubernetes 1.37 in eu-west-1. Set kube-ha:kubernetesVersion to"),
    ],
)
def test_kubernetes_version_is_checked_against_the_region(
    region: Aws, stack: str, version: str | None, kind: Kind, expected: str
) -> None:
    settings = settings_of(stack, **({"kubernetesVersion": version} if version else {}))
    found, costs_more = eks.check_version(region, settings)
    assert (found.kind, costs_more) == (kind, kind is Kind.NOTE)
    assert expected in found.text


def test_eks_findings_are_part_of_the_account_check(region: Aws, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(eks, "WITHOUT_EKS", {"euw1-az1", "euw1-az2", "euw1-az3"} - {zone_id(region, "eu-west-1a")})
    found = list(check.findings("prod-eks", settings_of("prod-eks", kubernetesVersion="1.32"), {}))
    problems = finding_texts(found, Kind.PROBLEM)
    assert problems[0].startswith(
        "the AWS CLI (`aws`) is not installed, so kubectl cannot log in to EKS. Install the AWS CLI from http"
    )
    assert problems[1].startswith(
        "EKS is not available in eu-west-1b, eu-west-1c for this account. In kube-ha:zones, use only these zones:"
    )
    assert len(problems) == 2
    (updates,) = (finding.text for finding in found if finding.kind is Kind.NOTE and "rolling update" in finding.text)
    assert updates.startswith(
        "the vCPU quota is too low for a rolling update, which adds up to 6 nodes for a few minutes."
        " vCPUs of running on-demand"
    )
    assert "the stack needs 18, other resources use 0, and the quota is 12" in updates
    assert any(finding.text == "   365.00  EKS, extended support" for finding in found)


def zone_id(aws: Aws, name: str) -> str:
    zones = aws.client("ec2").describe_availability_zones()["AvailabilityZones"]
    return next(zone["ZoneId"] for zone in zones if zone["ZoneName"] == name)


def test_no_warning_when_the_quota_allows_a_rolling_update(region: Aws) -> None:
    settings = settings_of("dev-eks")
    assert needs.requirements(settings).machines == {"t3a.large": 2}
    assert not [
        finding
        for finding in eks.check_surge_quota(region, "dev-eks", needs.requirements(settings))
        if finding.kind is not Kind.FACT
    ]


def test_worker_groups_are_checked_with_their_own_types_and_zones(region: Aws, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "which", lambda name: name)
    monkeypatch.setattr(
        check, "zones_by_instance_type", lambda _, names: {name: OFFERS.get(name, ZONES) for name in names}
    )

    def found(*group: str) -> Iterable[Finding]:
        return check.findings("dev-eks", settings_of("dev-eks", **workers(*group)), {})

    spot = "vCPUs of running spot instances: the stack needs"
    assert not finding_texts(found("eu-west-1b", "m5.large", "m4.large"), Kind.PROBLEM)
    notes = finding_texts(found("eu-west-1b", "m5.large", "m4.large"), Kind.NOTE)
    assert f"to their maximum size, a quota will be too low. {spot} 20, other resources use 0" in "".join(notes)
    (line,) = finding_texts(found("eu-west-1a", "m5.large", "m4.large"), Kind.PROBLEM)
    assert line.startswith("eu-west-1a does not offer m4.large. Set kube-ha:workers[1].types to a type")
    (line,) = finding_texts(found("eu-west-1b", "m5.4xlarge"), Kind.PROBLEM)
    assert line.startswith(f"{spot} 16")
