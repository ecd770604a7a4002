"""Outputs as the arguments of components."""

import pulumi
import pytest

from kube_ha.components.inputs import Resolver, unknown
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.testing import Mocks, run
from tests.support.program.clusters import cluster
from tests.support.program.recorder import build

HOSTS = [{"name": name, "address": f"192.0.2.{number}"} for number, name in enumerate("abc", 1)]
PRODUCTION = {"scenario": "production"}


@pytest.fixture(autouse=True)
def google_project(monkeypatch):
    monkeypatch.setenv("GOOGLE_PROJECT", "shop-prod")


def network():
    mocks = Mocks()
    mocks.add("aws:ec2/vpc:Vpc", "vpc-1", cidrBlock="10.1.0.0/16")
    for n, zone in enumerate("cabb"):
        place = {"availabilityZone": f"eu-west-1{zone}", "cidrBlock": f"10.1.{n}.0/24"}
        mocks.add("aws:ec2/subnet:Subnet", f"subnet-{n}", vpcId="vpc-1", **place)
    return mocks


def test_known_outputs_give_the_same_cluster_as_plain_values():
    args = {
        "scenario": "development", "region": "eu-west-1", "vpc_id": "vpc-1", "tags": {"cost_centre": "web"},
        "private_subnet_ids": {"eu-west-1c": "subnet-0"}, "network": {"pod_cidr": "10.200.0.0/16"},
        "workers": [{"name": "general", "count": 1, "disk_gb": 50}], "etcd": None,
    }  # fmt: skip

    def inputs(wrap):
        result = run(lambda: cluster("aws", **{name: wrap(value) for name, value in args.items()}), mocks=network())
        return {(one.type, one.name): one.inputs for one in result.resources if "source" not in one.inputs}

    assert inputs(pulumi.Output.from_input) == inputs(lambda value: value)


@pytest.mark.parametrize(("scenario", "used"), [("development", [1, 2]), ("production", [1, 2, 0])])
def test_zones_of_a_subnet_list_are_looked_up(scenario, used):
    ids = [f"subnet-{n}" for n in range(4)]
    result = run(lambda: cluster("eks", scenario=scenario, vpc_id="vpc-1", private_subnet_ids=ids), mocks=network())
    assert result.of_type("aws:eks/cluster:Cluster")[0].inputs["vpcConfig"]["subnetIds"] == [ids[n] for n in used]


@pytest.mark.parametrize(
    ("platform", "args"),
    [
        (
            "aws",
            lambda: {
                **PRODUCTION,
                "vpc_id": unknown(),
                "private_subnet_ids": unknown(),
                "public_subnet_ids": unknown(),
            },
        ),
        ("aws", lambda: {"tags": unknown(), "kubelet": unknown(), "etcd": {"election_ms": unknown()}}),
        ("aws", lambda: {"identities": {"control_plane": unknown(), "workers": unknown()}}),
        ("aws", lambda: {"load_balancer": {"cidrs": unknown()}, "monitoring": {"emails": unknown()}}),
        ("aws", lambda: {"api_server": {"extra_args": [unknown()]}, "machines": {"worker_policy_arns": unknown()}}),
        ("eks", lambda: {"vpc_id": unknown(), "private_subnet_ids": pulumi.Output.all(unknown(), unknown())}),
        ("eks", lambda: {"load_balancer": {"public": True, "cidrs": [unknown()]}, "administrators": unknown()}),
        (
            "eks",
            lambda: {"cloud_add_ons": [{"name": "vpc-cni", "configuration": {"a": unknown(), "b": {"c": unknown()}}}]},
        ),
        ("aks", lambda: {"identities": {"control_plane": unknown(), "workers": unknown()}, "log_workspace": unknown()}),
        ("gke", lambda: {"load_balancer": {"cidrs": unknown()}, "identities": {"workers": unknown()}}),
        ("hosts", lambda: {**PRODUCTION, "hosts": HOSTS, "load_balancer": {"virtual_address": unknown()}}),
    ],
)
def test_preview_plans_the_cluster_and_shows_no_dummy_value(platform, args):
    registered = build(lambda: cluster(platform, **args()).urn, "prod", preview=True, mocks=Mocks())
    assert any(one.type.endswith(":Stash") for one in registered)
    dummies = (UNKNOWN, "192.88.99.", "198.18.")
    assert [one.name for one in registered if any(text in str(one.request.object) for text in dummies)] == []


def test_preview_names_the_settings_that_it_cannot_show(caplog):
    build(lambda: cluster("gke", tags=unknown()).urn, "prod", preview=True, mocks=Mocks())
    assert "which are not known yet: tags" in caplog.text


def test_preview_assumes_that_an_unknown_log_workspace_is_unchanged(monkeypatch):
    monkeypatch.setattr("pulumi.runtime.is_dry_run", lambda: True)
    assert Resolver({}, "", {"logWorkspace": "central"}).assume(("logWorkspace",)) == "central"
