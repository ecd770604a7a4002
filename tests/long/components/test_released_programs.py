"""A cluster that the component of release 0.2.0 created is adopted without replacement, or refused."""

import subprocess

import pytest

from tests.support.program.examples import ROOT, UserProgram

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


@pytest.fixture
def program(tmp_path, aws):
    """Return the program after release 0.2.0 has created its cluster, ignoring the provider for another account."""
    (old := tmp_path / "old").mkdir()
    archive = subprocess.run(["git", "archive", RELEASE], cwd=ROOT, capture_output=True, check=True).stdout
    subprocess.run(["tar", "--extract", "--directory", old], input=archive, check=True)
    program = UserProgram(tmp_path, "python", aws)
    program.write(PROGRAM)
    program.pulumi(
        "config", "set-all", "--plaintext", "own=yes", "--plaintext", "role=arn:aws:iam::222222222222:role/x"
    )
    program.up(env={"PYTHONPATH": str(old)})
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
