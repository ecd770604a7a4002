"""Tests of the preflight checks of a Google Cloud project."""

from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.clouds.gcp import check
from kube_ha.components.gcp.permissions import ROLES
from kube_ha.operations.base.finding import Finding, Kind
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import finding_texts
from tests.support.cli.gcp.fixtures import NAME, REGION, Project, error_body
from tests.support.program.stacks import settings_of, workers

PROJECT_PATH = f"/v1/projects/{NAME}"
COMPUTE = f"compute/compute/v1/projects/{NAME}"
CLUSTERS = f"GET container{PROJECT_PATH}/locations/-/clusters"
SERVICES = f"GET serviceusage{PROJECT_PATH}/services:batchGet"
PERMISSIONS = f"POST cloudresourcemanager{PROJECT_PATH}:testIamPermissions"
TYPES = f"GET {COMPUTE}/aggregated/machineTypes"
ZONES = [f"{REGION}-{letter}" for letter in "bcd"]
ALL_PERMISSIONS = [permission for needed in ROLES.values() for permission in needed]


def quotas(**limits: int) -> list[dict[str, Any]]:
    """Return quotas with the given limits and a usage of 2 each."""
    return [{"metric": metric, "limit": float(limit), "usage": 2.0} for metric, limit in limits.items()]


@pytest.fixture
def ready(project: Project) -> Project:
    """Return a project that passes all checks."""
    offered = [{"name": "n2d-standard-4", "guestCpus": 4}, {"name": "e2-standard-2", "guestCpus": 2}]
    channels = [
        {"channel": "STABLE", "defaultVersion": "1.35.2-gke.1", "validVersions": ["1.35.2-gke.1", "1.34.9-gke.2"]}
    ]
    project.answers = {
        f"GET cloudresourcemanager{PROJECT_PATH}": {"projectId": NAME, "lifecycleState": "ACTIVE"},
        "GET openidconnect/v1/userinfo": {"email": "ann@example.com"},
        f"GET cloudbilling{PROJECT_PATH}/billingInfo": {"billingEnabled": True},
        SERVICES: {"services": [{"name": f"{PROJECT_PATH[4:]}/services/compute.googleapis.com", "state": "ENABLED"}]},
        PERMISSIONS: {"permissions": ALL_PERMISSIONS},
        f"GET container{PROJECT_PATH}/locations/{REGION}/serverConfig": {"channels": channels},
        TYPES: {"items": {f"zones/{zone}": {"machineTypes": offered} for zone in ZONES}},
        f"GET {COMPUTE}": {"quotas": quotas(NETWORKS=5, CPUS_ALL_REGIONS=64)},
        f"GET {COMPUTE}/regions/{REGION}": {"quotas": quotas(CPUS=24, N2D_CPUS=24, SSD_TOTAL_GB=500)},
        CLUSTERS: {},
        f"GET {COMPUTE}/global/networks": {},
    }
    return project


def run_checks(**changes: Any) -> list[Finding]:
    return list(check.findings("prod-gke", settings_of("prod-gke", **changes), {"project": NAME}))


def test_ready_project_has_no_problems_and_gets_a_cost_estimate(ready: Project) -> None:
    findings = run_checks()
    assert not finding_texts(findings, Kind.PROBLEM)
    facts = finding_texts(findings, Kind.FACT)
    assert facts[:2] == [
        f"using Google Cloud project {NAME} in {REGION}, logged in as user:ann@example.com",
        "the cluster will use Kubernetes 1.35.2-gke.1 from GKE's STABLE channel",
    ]
    assert any(line.startswith("estimated cost: US$ 594 per month, based on Google's price list of ") for line in facts)


@pytest.mark.parametrize(
    ("where", "answer", "expected"),
    [
        (f"GET cloudbilling{PROJECT_PATH}/billingInfo", {}, "has no billing account. Link one at https://console"),
        (PERMISSIONS, {"permissions": ALL_PERMISSIONS[3:]}, "--role roles/cloudkms.admin --member user:ann@"),
        (f"GET {COMPUTE}", {"quotas": quotas(NETWORKS=2, CPUS_ALL_REGIONS=64)}, "networks (NETWORKS): the stack"),
        (f"GET {COMPUTE}", {"quotas": quotas(NETWORKS=5, CPUS_ALL_REGIONS=9)}, "_REGIONS): the stack needs 18"),
        (
            f"GET {COMPUTE}/regions/{REGION}",
            {"quotas": quotas(CPUS=24, N2D_CPUS=8, SSD_TOTAL_GB=500)},
            "vCPUs (N2D_CPUS): the stack needs 12, other resources use 2, and the quota is 8."
            " Request a quota of at least 18 at https://",
        ),
        (
            TYPES,
            {"items": {f"zones/{ZONES[0]}": {"machineTypes": [{"name": "n2d-standard-4", "guestCpus": 4}]}}},
            f"machine type n2d-standard-4 is not available in {ZONES[1]}, {ZONES[2]}. Set kube-ha:nodes.type to a type",
        ),
        (
            SERVICES,
            {"services": [{"name": f"{PROJECT_PATH[4:]}/services/serviceusage.googleapis.com", "state": "DISABLED"}]},
            "`gcloud services enable serviceusage.googleapis.com --project shop-1234`",
        ),
    ],
)  # fmt: skip
def test_each_problem_is_reported_with_its_fix(ready: Project, where: str, answer: Any, expected: str) -> None:
    ready.answers[where] = answer
    lines = finding_texts(run_checks(), Kind.PROBLEM)
    assert any(expected in line for line in lines), lines


def test_quota_too_low_only_for_an_upgrade_is_a_note(ready: Project) -> None:
    ready.answers[f"GET {COMPUTE}/regions/{REGION}"] = {"quotas": quotas(CPUS=24, N2D_CPUS=24, SSD_TOTAL_GB=250)}
    findings = run_checks()
    assert not finding_texts(findings, Kind.PROBLEM)
    (line,) = (text for text in finding_texts(findings, Kind.NOTE) if "SSD" in text)
    assert line.startswith(
        "the quota is enough to deploy the stack, but too low for a node upgrade, which briefly needs 50 more."
    )
    assert "the stack needs 240, other resources use 2, and the quota is 250. Request a quota of at least 292" in line


def test_resources_of_the_stack_are_not_counted_twice(ready: Project) -> None:
    pool = {"config": {"machineType": "n2d-standard-4", "diskSizeGb": 50}, "initialNodeCount": 1, "locations": ZONES}
    cluster = {"resourceLabels": {"kube-ha-cluster": "prod-gke"}, "nodePools": [pool]}
    usage = [{"metric": "N2D_CPUS", "limit": 16.0, "usage": 12.0}, {"metric": "CPUS", "limit": 24.0, "usage": 0.0}]
    ready.answers |= {CLUSTERS: {"clusters": [cluster]}, f"GET {COMPUTE}/regions/{REGION}": {"quotas": usage}}
    assert not finding_texts(run_checks(), Kind.PROBLEM)
    cluster["resourceLabels"] = {"kube-ha-cluster": "small-gke"}
    (line,) = finding_texts(run_checks(), Kind.PROBLEM)
    assert "the stack needs 12, other resources use 12, and the quota is 16" in line


def test_worker_groups_are_checked_with_their_own_types_and_zones(ready: Project) -> None:
    offered = ready.answers[TYPES]["items"][f"zones/{ZONES[1]}"]["machineTypes"]
    ready.answers[TYPES]["items"][f"zones/{ZONES[1]}"] = {
        "machineTypes": [*offered, {"name": "n2-standard-8", "guestCpus": 8}]
    }
    ready.answers[f"GET {COMPUTE}/regions/{REGION}"] = {"quotas": quotas(N2D_CPUS=64, N2_CPUS=64, SSD_TOTAL_GB=500)}
    findings = run_checks(**workers(ZONES[1], "n2-standard-8"))
    assert not finding_texts(findings, Kind.PROBLEM)
    assert any(
        "to their maximum size, a quota will be too low. GB of SSD" in text
        for text in finding_texts(findings, Kind.NOTE)
    )
    (line,) = finding_texts(run_checks(**workers(ZONES[2], "n2-standard-8")), Kind.PROBLEM)
    assert line.startswith(
        f"machine type n2-standard-8 is not available in {ZONES[2]}. Set kube-ha:workers[1].types to a type"
    )


def test_kubernetes_version_must_be_available_in_the_region(ready: Project) -> None:
    assert not finding_texts(run_checks(kubernetesVersion="1.34"), Kind.PROBLEM)
    (line,) = finding_texts(run_checks(kubernetesVersion="1.37"), Kind.PROBLEM)
    assert "GKE does not offer Kubernetes 1.37 in the STABLE channel in europe-west1" in line
    assert "Set kube-ha:kubernetesVersion to one of 1.34, 1.35, or remove the setting" in line
    ready.answers[CLUSTERS] = {"clusters": [{"resourceLabels": {"kube-ha-cluster": "prod-gke"}}]}
    assert not finding_texts(run_checks(kubernetesVersion="1.33"), Kind.PROBLEM), (
        "an existing cluster keeps its version"
    )


def test_unreadable_quotas_are_only_a_note(ready: Project) -> None:
    ready.answers[f"GET {COMPUTE}"] = (403, error_body("Compute Engine API has not been used", "SERVICE_DISABLED"))
    findings = run_checks()
    assert not finding_texts(findings, Kind.PROBLEM)
    (line,) = (text for text in finding_texts(findings, Kind.NOTE) if "quotas" in text)
    assert line == "could not check machine types and quotas (GET compute projects/shop-1234: this API is not enabled)"


def test_inaccessible_project_is_a_problem(ready: Project) -> None:
    ready.answers[f"GET cloudresourcemanager{PROJECT_PATH}"] = (403, error_body("The caller does not have permission"))
    (line,) = finding_texts(run_checks(), Kind.PROBLEM)
    assert line.startswith(f"project {NAME} does not exist, or user:ann@example.com has no access to it")


def test_missing_credentials_report_the_fix_and_the_cost_estimate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check, "Google", Mock(side_effect=RefusedError("no Google Cloud credentials found")))
    findings = run_checks()
    assert finding_texts(findings, Kind.PROBLEM) == ["no Google Cloud credentials found"]
    assert any(text.text.startswith("estimated cost: US$ ") for text in findings)


def test_missing_auth_plugin_is_reported_with_the_install_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check.shutil, "which", lambda _: None)
    assert (
        "`gcloud components install gke-gcloud-auth-plugin`" in check.describe_api_access(settings_of("prod-gke")).text
    )
    monkeypatch.setattr(check.shutil, "which", lambda name: name)
    assert check.describe_api_access(settings_of("prod-gke")).kind is Kind.FACT


HOST = "projects/network-1"
REGIONAL = f"compute/compute/v1/{HOST}/regions/{REGION}"
NODES = f"{HOST}/regions/{REGION}/subnetworks/gke"
USABLE = f"GET container{PROJECT_PATH}/aggregated/usableSubnetworks"
EXISTING = {"existing": {"vpc": f"{HOST}/global/networks/shared", "privateSubnets": {"nodes": "gke"}}}


@pytest.fixture
def shared(ready: Project) -> Project:
    """Return a project that may use the Shared VPC network of another project."""
    link = f"https://www.googleapis.com/compute/v1/{HOST}/global/networks/shared"
    ranges = [
        {"rangeName": "pods", "ipCidrRange": "172.21.0.0/16"},
        {"rangeName": "services", "ipCidrRange": "172.22.0.0/20"},
    ]
    gateway = {"name": "out", "sourceSubnetworkIpRangesToNat": "ALL_SUBNETWORKS_ALL_IP_RANGES"}
    ready.answers |= {
        f"GET {REGIONAL}/subnetworks/gke": {
            **{"name": "gke", "network": link, "ipCidrRange": "172.20.0.0/24"},
            **{"privateIpGoogleAccess": True, "secondaryIpRanges": ranges},
        },
        f"POST {REGIONAL}/subnetworks/gke/testIamPermissions": {"permissions": ["compute.subnetworks.use"]},
        f"GET {REGIONAL}/routers": {"items": [{"network": link, "nats": [gateway]}]},
        USABLE: {
            "subnetworks": [
                {"subnetwork": NODES, "secondaryIpRanges": [{**ip_range, "status": "UNUSED"} for ip_range in ranges]}
            ]
        },
    }
    ready.answers[f"GET cloudresourcemanager{PROJECT_PATH}"]["projectNumber"] = "42"
    return ready


def test_suitable_existing_network_has_no_problems_and_no_nat_cost(shared: Project) -> None:
    # The project has no quota and no permission to create another network.
    shared.answers[f"GET {COMPUTE}"] = {"quotas": quotas(NETWORKS=2, CPUS_ALL_REGIONS=64)}
    shared.answers[PERMISSIONS] = {"permissions": [text for text in ALL_PERMISSIONS if not text.startswith("compute.")]}
    findings = run_checks(network=EXISTING)
    assert not finding_texts(findings, Kind.PROBLEM)
    assert not any(
        "Cloud NAT" in line for line in finding_texts(findings, Kind.NOTE) + finding_texts(findings, Kind.FACT)
    )


@pytest.mark.parametrize(
    ("where", "answer", "expected"),
    [
        (f"GET {REGIONAL}/subnetworks/gke", (404, error_body("gone")), f"privateSubnets.nodes: {NODES} not found"),
        (
            f"POST {REGIONAL}/subnetworks/gke/testIamPermissions",
            {},
            "ann@example.com lacks the permission compute.subnetworks.use",
        ),
        (USABLE, {}, "service-42@container-engine-robot.iam.gserviceaccount.com"),
        (
            USABLE,
            (403, error_body("off", "SERVICE_DISABLED")),
            "gcloud services enable container.googleapis.com --project",
        ),
        (
            USABLE,
            {
                "subnetworks": [
                    {"subnetwork": NODES, "secondaryIpRanges": [{"rangeName": "pods", "status": "IN_USE_SERVICE"}]}
                ]
            },
            "existing.podRange: the secondary range 'pods' is in use by another cluster (status IN_USE_SERVICE)."
            " Choose another range",
        ),
    ],
)
def test_unusable_existing_network_is_a_problem(shared: Project, where: str, answer: Any, expected: str) -> None:
    shared.answers[where] = answer
    (problem,) = finding_texts(run_checks(network=EXISTING), Kind.PROBLEM)
    assert expected in problem


def test_network_without_cloud_nat_gets_a_note(shared: Project) -> None:
    shared.answers[f"GET {REGIONAL}/routers"] = {}
    assert any(f"{NODES} has no Cloud NAT" in line for line in finding_texts(run_checks(network=EXISTING), Kind.NOTE))
