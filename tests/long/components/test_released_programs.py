"""A cluster that 0.2.0 created as a component is taken over without a replacement, or refused."""

import subprocess

import pytest

from tests.support.program.examples import ROOT, OwnProgram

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
    return {step["op"] for step in steps}


@pytest.fixture
def program(tmp_path, aws):
    """The program, after 0.2.0 has created its cluster and ignored its provider for another account."""
    (old := tmp_path / "old").mkdir()
    archive = subprocess.run(["git", "archive", RELEASE], cwd=ROOT, capture_output=True, check=True).stdout
    subprocess.run(["tar", "--extract", "--directory", old], input=archive, check=True)
    program = OwnProgram(tmp_path, "python", aws)
    program.write(PROGRAM)
    program.pulumi(
        "config", "set-all", "--plaintext", "own=yes", "--plaintext", "role=arn:aws:iam::222222222222:role/x"
    )
    program.up(env={"PYTHONPATH": str(old)})
    return program


def test_it_is_refused_in_another_account_and_otherwise_only_updated(program):
    before = {one["id"] for one in program.resources() if one["type"].startswith("aws:")}
    refusal = " ".join(program.up(ok=False).split())
    assert "the cluster is in AWS account 123456789012, but its provider is for 222222222222" in refusal

    program.pulumi("config", "rm-all", "own", "role")
    assert operations(step for step in program.preview() if "::mine" not in step["urn"]) <= {"update"}

    program.write(TYPED)
    assert operations(step for step in program.preview() if "::mine" not in step["urn"]) <= {"update"}

    # A provider of the caller's for the same account takes over.
    program.write(PROGRAM)
    program.pulumi("config", "set", "own", "yes")
    program.up()
    after = [one for one in program.resources() if one["type"].startswith("aws:")]
    assert {one["id"] for one in after} == before
    assert {one["provider"].split("::")[-2] for one in after} == {"mine"}
