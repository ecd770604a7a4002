"""A cluster that the component of an earlier release created is adopted without replacement, or refused."""

import pytest

from tests.support import releases
from tests.support.program.examples import UserProgram

RELEASE = "da19e69"
PROGRAM = """
import pulumi, pulumi_aws as aws
from kube_ha.component import ControlPlane

role = pulumi.Config().get("role")
roles = [aws.ProviderAssumeRoleArgs(role_arn=role)] if role else None
providers = [aws.Provider("mine", region="eu-west-1", assume_roles=roles)] if pulumi.Config().get("own") else []
settings = {"controlPlane": "managed"}
opts = pulumi.ResourceOptions(providers=providers)
ControlPlane("shop", {"cloud": "aws", "scenario": "development", "region": "eu-west-1", "settings": settings}, opts)
"""
TYPED = """
from kube_ha.components.aws import EksControlPlane

EksControlPlane("shop", scenario="development", region="eu-west-1")
"""


def operations(steps):
    """Return the kinds of operation, without the creation of the record of final steps, which 0.2.0 lacked."""
    return {step["op"] for step in steps if "$kube-ha:index:Steps::" not in step["urn"]}


def released(tmp_path, commit):
    """Return the environment variables with which a program imports a release."""
    (old := tmp_path / "old").mkdir()
    releases.extract(commit, old)
    return {"PYTHONPATH": str(old)}


@pytest.fixture
def program(tmp_path, aws):
    """Return the program after release 0.2.0 has created its cluster, ignoring the provider for another account."""
    program = UserProgram(tmp_path, "python", aws)
    program.write(PROGRAM)
    program.pulumi(
        "config", "set-all", "--plaintext", "own=yes", "--plaintext", "role=arn:aws:iam::222222222222:role/x"
    )
    program.up(env=released(tmp_path, RELEASE))
    return program


def test_old_cluster_is_refused_in_another_account_and_otherwise_only_updated(program):
    before = {resource["id"] for resource in program.resources() if resource["type"].startswith("aws:")}
    refusal = " ".join(program.up(ok=False).split())
    assert "the cluster is in AWS account 123456789012, but its provider is for 222222222222" in refusal

    program.pulumi("config", "rm-all", "own", "role")
    assert operations(step for step in program.preview() if "::mine" not in step["urn"]) <= {"update"}

    program.write(TYPED)
    assert operations(step for step in program.preview() if "::mine" not in step["urn"]) <= {"update"}

    # The caller's provider for the same account takes over the resources.
    program.write(PROGRAM)
    program.pulumi("config", "set", "own", "yes")
    program.up()
    after = [resource for resource in program.resources() if resource["type"].startswith("aws:")]
    assert {resource["id"] for resource in after} == before
    assert {resource["provider"].split("::")[-2] for resource in after} == {"mine"}


SELF_MANAGED = """
import os, pulumi
from kube_ha.components.aws import SelfManagedControlPlane

def cluster(name, **args):
    return SelfManagedControlPlane(name, scenario="production", region="eu-west-1", **args)
"""
NEIGHBOURS = """
from kube_ha.components.gcp import GkeControlPlane

balancer = {"public": True, "cidrs": ["8.8.8.8/32"]} if "PUBLIC" in os.environ else {}
cluster("green", wait_for_machines=False)
blue = cluster("blue", wait_for_machines=False, load_balancer=balancer)
gke = GkeControlPlane("blue", scenario="development", region="europe-west1", load_balancer=balancer)
pulumi.Stash("identifiers", input=[blue.cluster_identifier, gke.cluster_identifier])
"""


def test_volumes_of_0_4_0_stay_when_other_clusters_join_the_program(tmp_path, aws):
    def volumes():
        return {one["urn"]: one["id"] for one in program.resources() if one["type"] == "aws:ebs/volume:Volume"}

    program = UserProgram(tmp_path, "python", aws)
    program.pulumi("config", "set", "gcp:project", "shop-prod")
    program.write(SELF_MANAGED + 'cluster("blue")')
    program.up(env=released(tmp_path, "9657b062"))
    before = volumes()

    program.write(SELF_MANAGED + NEIGHBOURS)
    program.up(env={"KUBE_HA_VERIFY": "no"})
    assert (len(before), len(volumes())) == (3, 6)
    assert before.items() < volumes().items()
    assert program.preview() == []

    changed = [step["urn"] for step in program.preview(env={"PUBLIC": "yes"})]
    assert changed
    assert not [urn for urn in changed if urn.endswith("::identifiers")]
