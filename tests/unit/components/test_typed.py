"""Tests of the typed components in a user's program, with the mocks from `kube_ha.testing`."""

import inspect
import json

import pulumi
import pytest
from pydantic.alias_generators import to_camel

from kube_ha.components.aws import EksControlPlane, SelfManagedControlPlane
from kube_ha.components.azure import AksControlPlane
from kube_ha.components.base import OUTPUTS
from kube_ha.components.control_plane import ControlPlane
from kube_ha.components.gcp import GkeControlPlane
from kube_ha.components.inputs import unknown
from kube_ha.components.local import LocalControlPlane
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.reference import components as generate
from kube_ha.testing import Mocks, run
from tests.support.program.recorder import build, of_type

OTHER_ACCOUNT = "222222222222"
ROLE = f"arn:aws:iam::{OTHER_ACCOUNT}:role/deploy"
AWS = {"region": "eu-west-1", "assumeRoles": json.dumps([{"roleArn": ROLE}])}
PLATFORMS = {
    "aws": (SelfManagedControlPlane, "aws", AWS),
    "eks": (EksControlPlane, "aws", AWS),
    "azure": (AksControlPlane, "azure-native", {"location": "westeurope", "subscriptionId": OTHER_ACCOUNT}),
    "gcp": (GkeControlPlane, "gcp", {"region": "europe-west1", "project": OTHER_ACCOUNT}),
    "local": (LocalControlPlane, "local", {}),
}
CLOUDS = ("aws", "eks", "azure", "gcp")
ZONES = ("eu-west-1a", "eu-west-1b")


def create(platform, opts=None, **args):
    """Create a development cluster with a caller-supplied provider."""
    component, package, config = PLATFORMS[platform]
    options = pulumi.ResourceOptions(providers=[pulumi.ProviderResource(package, "mine", config)])
    return component("shop", **{"scenario": "development", **args}, opts=options.merge(opts))


def register(program, *, preview=False, mocks=None):
    return build(lambda: program().urn, "prod", preview=preview, mocks=mocks or Mocks())


@pytest.fixture(scope="module", params=PLATFORMS)
def platform(request):
    return request.param


@pytest.fixture(scope="module")
def registered(platform):
    return register(lambda: create(platform, **({} if platform == "local" else {"tags": {"cost_centre": "web"}})))


def test_every_resource_uses_the_callers_provider(platform, registered):
    package = PLATFORMS[platform][1]
    assert {
        resource.provider.split("::")[-2] for resource in registered if resource.type.startswith(f"{package}:")
    } == {"mine"}
    assert [resource.name for resource in registered if resource.type.startswith("pulumi:providers:")] == ["mine"]


def test_outputs_match_the_declared_outputs(platform, registered):
    component = PLATFORMS[platform][0]
    (outputs,) = (resource.outputs for resource in registered if resource.type == component._resource_type)
    assert outputs.keys() == {*OUTPUTS, "clusterIdentifier", *map(to_camel, inspect.get_annotations(component))}
    assert outputs["clusterName"] == "shop"


@pytest.mark.parametrize(
    ("cloud", "kind", "key", "mark"),
    [("aws", "Volume", "tags", "kube-ha:cluster"), ("gcp", "Topic", "labels", "kube-ha-cluster")],
)
def test_default_tags_are_also_set_with_a_caller_supplied_provider(cloud, kind, key, mark):
    (resource,) = of_type(register(lambda: create(cloud, tags={"cost_centre": "web"})), kind).values()
    assert resource.inputs[key].items() >= {mark: "shop", "cost_centre": "web"}.items()


def test_generic_component_accepts_an_inherited_provider_and_outputs_on_eks():
    def program():
        providers = [pulumi.ProviderResource("aws", "mine", AWS)]
        parent = pulumi.ComponentResource("my:index:Team", "team", None, pulumi.ResourceOptions(providers=providers))
        settings = {"controlPlane": "managed", "tags": {"team": pulumi.Output.from_input("web")}}
        args = {"cloud": "aws", "scenario": "development", "settings": settings}
        pulumi.export("kubeconfig", ControlPlane("shop", args, pulumi.ResourceOptions(parent=parent)).kubeconfig)

    result = run(program)
    (cluster,) = result.of_type("aws:eks/cluster:Cluster")
    assert (cluster.provider, cluster.inputs["tags"]["team"]) == ("mine", "web")
    assert ROLE in result.outputs["kubeconfig"]


def test_all_resources_descend_from_the_component_without_a_provider_on_eks():
    registered = register(lambda: EksControlPlane("shop", scenario="development", region="eu-west-1"))
    roots = [resource.type for resource in registered if "::pulumi:pulumi:Stack::" in resource.parent]
    assert roots == ["kube-ha:index:EksControlPlane"]


@pytest.mark.parametrize(
    ("cloud", "type_", "name", "outputs"),
    [
        ("aws", "aws:kms/key:Key", "shop", {"arn": "arn:aws:kms:eu-west-1:111111111111:key/1"}),
        (
            "azure",
            "azure-native:authorization:RoleAssignment",
            "shop-deployer",
            {"scope": "/subscriptions/111111111111/x"},
        ),
        ("gcp", "gcp:serviceaccount/account:Account", "shop", {"project": "111111111111"}),
    ],
)
def test_provider_for_a_different_account_than_the_cluster_is_rejected(cloud, type_, name, outputs):
    urn = f"urn:pulumi:prod::p::kube-ha:index:ControlPlane$kube-ha:{cloud}:ControlPlane${type_}::{name}"
    state = {"outputs": {urn: {"type": type_, "outputs": outputs}}}
    mocks = Mocks({"pulumi:pulumi:readStackResourceOutputs": state})
    with pytest.raises(pulumi.RunError, match=f"is in .* 111111111111, but its provider is for {OTHER_ACCOUNT}"):
        run(lambda: create(cloud), mocks=mocks)
    assert not [resource for resource in mocks.resources if resource.type.startswith(type_.partition(":")[0])]


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (lambda: {"scenario": unknown()}, "scenario: got an Output"),
        (lambda: {"etcd": {"election_ms": unknown()}}, "etcd.election_ms: the value is unknown"),
        (lambda: {"workers": [{"name": "a", "count": unknown()}]}, r"workers\[0\].count: got an Output"),
        (lambda: {"private_subnet_ids": unknown()}, "private_subnet_ids: the value is unknown"),
        (lambda: {"vpc_id": pulumi.Output.secret("vpc-1")}, "vpc_id: got a secret"),
        (lambda: {"vpc_id": "vpc-1"}, "private_subnet_ids: this setting is required"),
        (lambda: {"network": {"pod_cidr": "10.0.0.0/30"}}, "network.pod_cidr: got '10.0.0.0/30'"),
        (lambda: {"region": "us-east-1"}, "region is us-east-1, but the AWS provider .* uses the region eu-west-1"),
    ],
)
def test_validation_error_names_the_argument_on_aws(args, message):
    with pytest.raises(pulumi.RunError, match=f"^SelfManagedControlPlane shop:\n{message}"):
        run(lambda: create("aws", **args()))


def test_a_misspelt_argument_is_a_type_error():
    with pytest.raises(TypeError, match=r"unknown argument vpc; did you mean vpc_id\?"):
        run(lambda: create("aws", vpc="vpc-1"))


def network(platform):
    return {
        "aws": {"vpc_id": unknown(), "private_subnet_ids": {ZONES[0]: unknown()}},
        "eks": {"vpc_id": unknown(), "private_subnet_ids": {zone: unknown() for zone in ZONES}},
        "azure": {name: unknown() for name in ("virtual_network_id", "node_subnet_name", "api_server_subnet_name")},
        "gcp": {"network_id": unknown(), "node_subnetwork_name": unknown()},
    }[platform]


@pytest.mark.parametrize("cloud", CLOUDS)
def test_preview_with_unknown_inputs_plans_the_cluster_without_placeholders(cloud):
    def program():
        more = {"machines": {"image": unknown()}} if cloud == "aws" else {"administrators": [unknown()]}
        return create(cloud, **network(cloud), **more, tags={"team": unknown()})

    registered = register(program, preview=True)
    assert any(
        resource.type.endswith((":Cluster", ":ManagedCluster", ":Group")) and resource.custom for resource in registered
    )
    shown = [
        (resource.type, resource.request.object, ":index:" in resource.type and resource.outputs)
        for resource in registered
    ]
    assert [name for name, *values in shown if UNKNOWN in str(values) or "ffffffff-" in str(values)] == []


def test_external_network_must_be_added_to_the_mocks_on_eks():
    subnets = {zone: f"subnet-{zone[-1]}" for zone in ZONES}
    mocks = Mocks()
    with pytest.raises(LookupError, match=r"no mocked aws:ec2/vpc:Vpc has an ID that ends with 'vpc-1'. .* Mocks.add"):
        run(lambda: create("eks", vpc_id="vpc-1", private_subnet_ids=subnets))

    mocks.add("aws:ec2/vpc:Vpc", "vpc-1", cidrBlock="10.1.0.0/16")
    for zone, subnet in subnets.items():
        mocks.add("aws:ec2/subnet:Subnet", subnet, vpcId="vpc-1", availabilityZone=zone)
    result = run(lambda: create("eks", vpc_id="vpc-1", private_subnet_ids=subnets), mocks=mocks)
    assert result.of_type("aws:eks/cluster:Cluster")[0].inputs["vpcConfig"]["subnetIds"] == list(subnets.values())


class SlowAssociation(Mocks):
    """AWS mocks in which the subnet's route table appears only after the first lookup."""

    def __init__(self):
        super().__init__()
        self.failures = [[("subnetId", "query returned no results")]]
        self.add("aws:ec2/vpc:Vpc", "vpc-1", cidrBlock="10.1.0.0/16")
        self.add("aws:ec2/subnet:Subnet", "subnet-a", vpcId="vpc-1", availabilityZone=ZONES[0], cidrBlock="10.1.0.0/24")

    def call(self, args):
        if args.token.endswith(":getRouteTable") and self.failures:
            return {}, self.failures.pop()
        return super().call(args)


def test_route_table_lookup_is_retried_only_for_a_subnet_from_the_same_program():
    def cluster(subnet):
        return create("aws", vpc_id="vpc-1", private_subnet_ids={ZONES[0]: subnet})

    with pytest.raises(pulumi.RunError, match=r"private_subnet_ids\.eu-west-1a: no route table found for subnet-a"):
        run(lambda: cluster("subnet-a"), mocks=SlowAssociation())
    result = run(lambda: cluster(pulumi.Output.from_input("subnet-a")), mocks=SlowAssociation())
    assert {tag.inputs["resourceId"] for tag in result.of_type("aws:ec2/tag:Tag")} == {"rtb-a"}


def test_deletion_protection_off_leaves_only_the_callers_protect_option_on_gke():
    plain = register(lambda: create("gcp", scenario="production", deletion_protection=False))
    assert [resource.name for resource in plain if resource.protect or resource.inputs.get("deletionProtection")] == []

    protected = register(lambda: create("gcp", pulumi.ResourceOptions(protect=True), deletion_protection=False))
    assert of_type(protected, "CryptoKey")["shop"].protect


def test_the_generated_files_are_current():
    assert generate.ARGUMENTS.read_text() == generate.arguments_module(), generate.COMMAND
    assert generate.REFERENCE.read_text() == generate.reference_page(), generate.COMMAND


def test_runs_do_not_share_outputs_or_configuration():
    first = run(lambda: pulumi.export("first", pulumi.Config().get("size")), config={"size": 3})
    second = run(lambda: pulumi.export("second", pulumi.Config().get("size")))
    assert (first.outputs, second.outputs) == ({"first": "3"}, {"second": None})
