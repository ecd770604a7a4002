"""Tests of the policy pack through the SDK's analyzer requests, without the engine."""

from typing import Any

import pytest
from pulumi.runtime.proto import analyzer_pb2
from pulumi_policy.proxy import UNKNOWN_STRING_VALUE

from kube_ha.policy.catalogue import RULES
from kube_ha.policy.pack import ADVICE, STACK_ADVICE, is_strict
from tests.support.policy.analyzer import diagnostics, request, servicer

PLANE = "urn:pulumi:s::p::kube-ha:aws:ControlPlane::plane"


def plane(scenario: str) -> Any:
    analyze_request = request("kube-ha:aws:ControlPlane", {"scenario": scenario, "controlPlane": "managed"})
    analyze_request.urn = PLANE
    return analyze_request


NO_CROSS_ZONE = {"loadBalancerType": "network", "enableDeletionProtection": True}
BALANCER = "aws:lb/loadBalancer:LoadBalancer"


def test_enforcement_level_follows_the_parent_control_plane() -> None:
    for scenario, expected in (
        ("development", ("advisory", ADVICE)),
        ("critical", ("mandatory", "balancers-span-zones")),
    ):
        pack = servicer()
        pack.Analyze(plane(scenario), None)
        assert diagnostics(pack.Analyze(request(BALANCER, NO_CROSS_ZONE, PLANE), None)) == [expected]


def test_resource_outside_a_control_plane_uses_the_production_levels() -> None:
    assert diagnostics(servicer().Analyze(request(BALANCER, {**NO_CROSS_ZONE, "name": "etcd"}), None)) == [
        ("mandatory", "balancers-span-zones")
    ]


def test_unknown_value_is_an_advisory_or_in_strict_mode_a_violation() -> None:
    unknown = request(BALANCER, {**NO_CROSS_ZONE, "loadBalancerType": UNKNOWN_STRING_VALUE}, PLANE)
    response = servicer().Analyze(unknown, None)
    assert diagnostics(response) == [("advisory", ADVICE)]
    assert (
        "balancers-span-zones: this rule cannot be checked yet, because the value of loadBalancerType"
        in response.diagnostics[0].message
    )
    assert diagnostics(servicer(strict=True).Analyze(unknown, None)) == [("mandatory", "balancers-span-zones")]


def test_unknown_value_that_no_rule_reads_is_ignored() -> None:
    properties = {**NO_CROSS_ZONE, "enableCrossZoneLoadBalancing": True, "name": UNKNOWN_STRING_VALUE}
    assert diagnostics(servicer(strict=True).Analyze(request(BALANCER, properties, PLANE), None)) == []


def test_advisory_is_reported_once() -> None:
    pack = servicer()
    pack.Analyze(plane("development"), None)
    for _ in range(2):
        assert len(pack.Analyze(request(BALANCER, NO_CROSS_ZONE, PLANE), None).diagnostics) == 1
    assert diagnostics(pack.AnalyzeStack(analyzer_pb2.AnalyzeStackRequest(), None)) == []


def test_stack_rules_see_property_dependencies() -> None:
    zones = ("a", "b")
    subnets = [f"urn:pulumi:s::p::aws:ec2/subnet:Subnet::{zone}" for zone in zones]
    analyze_request = analyzer_pb2.AnalyzeStackRequest()
    for zone, urn in zip(zones, subnets, strict=True):
        subnet = analyze_request.resources.add(type="aws:ec2/subnet:Subnet", name=zone, urn=urn)
        subnet.properties.update({"availabilityZone": f"eu-west-1{zone}"})
    cluster = analyze_request.resources.add(
        type="aws:eks/cluster:Cluster", name="c", urn="urn:pulumi:s::p::aws:eks/cluster:Cluster::c"
    )
    cluster.properties.update({"vpcConfig": UNKNOWN_STRING_VALUE})
    cluster.propertyDependencies["vpcConfig"].urns.extend(subnets)
    messages = [diagnostic.message for diagnostic in servicer().AnalyzeStack(analyze_request, None).diagnostics]
    assert any("subnets in 2 zone(s) (eu-west-1a, eu-west-1b)" in message for message in messages)


def test_only_ci_is_strict() -> None:
    assert (is_strict({"CI": "true"}), is_strict({"CI": "false"}), is_strict({})) == (True, False, False)


def test_analyzer_info_has_remediation_references_and_config_schema() -> None:
    policies = {policy.name: policy for policy in servicer().GetAnalyzerInfo(None, None).policies}
    assert set(policies) == {*RULES, ADVICE, STACK_ADVICE}
    assert "CKV_AWS_38" in policies["apis-name-their-clients"].framework.reference
    assert policies["masters-span-zones"].remediation_steps == RULES["masters-span-zones"].satisfy
    assert policies["members-are-odd"].configSchema.properties["most"]["default"] == 7


def violated_stack_rules(*resources, strict=True):
    """Return the names of the stack rules that the resources violate."""
    pack, stack_request = servicer(strict=strict), analyzer_pb2.AnalyzeStackRequest()
    for resource in resources:
        pack.Analyze(resource, None)
        stack_request.resources.add(
            type=resource.type,
            name=resource.name,
            urn=resource.urn,
            properties=resource.properties,
            parent=resource.options.parent,
        )
    return [name for _, name in diagnostics(pack.AnalyzeStack(stack_request, None))]


def test_wrapper_component_is_not_checked_as_a_second_control_plane():
    assert violated_stack_rules(request("kube-ha:aws:ControlPlane", {})) == ["somebody-is-told"]
    assert violated_stack_rules(request("kube-ha:index:ControlPlane", {})) == []


@pytest.mark.parametrize(("zones", "refused"), [(["a", "b", "c"], False), (["a", "b"], True)])
def test_eks_cluster_in_existing_subnets_is_checked_by_its_declared_zones(zones, refused):
    component = request(
        "kube-ha:aws:ControlPlane", {"scenario": "production", "controlPlane": "managed", "zones": zones}
    )
    cluster = request("aws:eks/cluster:Cluster", {"vpcConfig": {"subnetIds": ["s-1", "s-2", "s-3"]}}, component.urn)
    assert ("clusters-span-zones" in violated_stack_rules(component, cluster)) is refused


def violations_with_outputs(rule, *resources):
    """Return a stack rule's messages in strict mode. Each resource is a type, inputs and computed outputs."""
    pack, stack_request = servicer(strict=True), analyzer_pb2.AnalyzeStackRequest()
    for kind, inputs, computed in resources:
        resource = request(kind, inputs)
        pack.Analyze(resource, None)
        stack_request.resources.add(type=kind, name="n", urn=resource.urn).properties.update({**computed, **inputs})
    found = pack.AnalyzeStack(stack_request, None).diagnostics
    return " ".join(diagnostic.message for diagnostic in found if diagnostic.policyName == rule)


@pytest.mark.parametrize("computed", [UNKNOWN_STRING_VALUE, {"enabled": False}, {"enabled": True}], ids=str)
@pytest.mark.parametrize("status", ["Enabled", "Suspended", None])
def test_versioning_is_judged_by_the_program_and_not_by_the_buckets_computed_output(computed, status):
    resources = [("aws:s3/bucket:Bucket", {"bucket": "etcd-backups"}, {"versioning": computed})]
    if status:
        inputs = {"bucket": "etcd-backups", "versioningConfiguration": {"status": status}}
        resources.append(("aws:s3/bucketVersioning:BucketVersioning", inputs, {}))
    message = violations_with_outputs("snapshot-buckets-keep-versions", *resources)
    assert message == "" if status == "Enabled" else "versioning is disabled" in message


@pytest.mark.parametrize(
    ("rule", "kind", "inputs", "name"),
    [
        ("snapshot-buckets-keep-versions", "aws:s3/bucket:Bucket", {"bucket": "etcd-backups"}, "versioning"),
        ("clusters-span-zones", "gcp:container/cluster:Cluster", {"location": "europe-west1"}, "nodeLocations"),
    ],
)
def test_unknown_input_is_not_mistaken_for_an_unset_input(rule, kind, inputs, name):
    assert "cannot be checked yet" in violations_with_outputs(rule, (kind, {**inputs, name: UNKNOWN_STRING_VALUE}, {}))


@pytest.mark.parametrize(("zones", "passes"), [(UNKNOWN_STRING_VALUE, True), (["europe-west1-b"], False)])
def test_default_zones_of_a_gke_cluster_are_checked_once_they_are_known(zones, passes):
    cluster = ("gcp:container/cluster:Cluster", {"location": "europe-west1"}, {"nodeLocations": zones})
    assert (violations_with_outputs("clusters-span-zones", cluster) == "") is passes
