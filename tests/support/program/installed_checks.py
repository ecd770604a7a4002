"""Tests that run with the installed wheel. The long group `compat` copies this file beside the examples."""

import json
import os
import re
import runpy
import sys
from importlib.metadata import version
from pathlib import Path

import pulumi
import pulumi_aws as aws
import pytest

import kube_ha
from kube_ha.cli.stack import new
from kube_ha.components.aws import EksControlPlane
from kube_ha.places import shipped_path
from kube_ha.testing import Mocks, run

HERE = Path(__file__).parent
BLOCKS = {
    f"{page.name}-{number}": block
    for page in sorted(HERE.glob("docs/*.md"))
    for number, block in enumerate(re.findall(r"(?s)```python\n(.*?)```", page.read_text()))
}
CONFIG = {"aws:region": "eu-west-1", "sshCidrs": ["192.0.2.7/32"]}


def test_the_packages_are_the_installed_ones():
    assert kube_ha.__file__.startswith(sys.prefix)
    assert version("pulumi") == os.environ["SDK"]


@pytest.mark.parametrize("stack", sorted(file.name.split(".")[1] for file in shipped_path("stacks").iterdir()))
def test_new_project_passes_its_own_tests(stack, tmp_path):
    assert new.main([stack], tmp_path) == 0
    tests = [
        test for name, test in runpy.run_path(tmp_path / "tests/test_stacks.py").items() if name.startswith("test_")
    ]
    assert [test(stack) for test in tests]


@pytest.mark.parametrize("program", sorted(HERE.glob("examples/*/__main__.py")), ids=lambda path: path.parent.name)
def test_example_passes_the_policies(program):
    result = run(program, config=CONFIG)
    assert any(name.endswith("kubeconfig") for name in result.outputs)
    result.check_policies()


@pytest.mark.parametrize("name", BLOCKS)
def test_code_block_runs(name, tmp_path, monkeypatch):
    """A block may continue the first block of components.md, or test it."""
    first, block = BLOCKS["components.md-0"], BLOCKS[name]
    monkeypatch.chdir(tmp_path)
    Path("__main__.py").write_text(first)
    Path("block.py").write_text(first + block if "cluster." in block and "cluster =" not in block else block)
    if "kube_ha.testing" in block:
        assert [test() for name, test in runpy.run_path("block.py").items() if name.startswith("test_")]
        return
    mocks, imported = Mocks(), {"aws": aws, "json": json, "pulumi": pulumi, "EksControlPlane": EksControlPlane}
    mocks.add_stack("organization/kube-ha/prod-aws", issuer={"url": "https://example.com", "providerArn": "arn"})
    result = run(lambda: runpy.run_path("block.py", imported), config=CONFIG, mocks=mocks)
    assert result.resources
    result.check_policies()


def test_kubernetes_provider_has_an_identifier_and_outlives_nothing_of_the_cluster():
    result = run(lambda: EksControlPlane("shop", scenario="development").kubernetes_provider, config=CONFIG)
    (provider,), (cluster,) = map(result.of_type, ("pulumi:providers:kubernetes", "aws:eks/cluster:Cluster"))
    assert provider.inputs["clusterIdentifier"] == cluster.outputs["arn"]
    assert cluster.outputs["endpoint"] in provider.inputs["kubeconfig"]["value"]
    (request,) = (one for one in result._monitor.requests.values() if one.type == provider.type)
    assert ":NatGateway::" in str(request.dependencies)
