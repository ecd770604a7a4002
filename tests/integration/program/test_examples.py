"""Tests of a user's program under the real engine. The long groups `components` and `toolchain` run all examples."""

import json
import subprocess
import sys

from tests.support.program.examples import ROOT, UserProgram, by_type

UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
"""Pulumi's sentinel for a value that is unknown during a preview."""


def test_first_preview_passes_the_policies_and_downloads_nothing(tmp_path):
    program, cache = UserProgram(tmp_path, "python"), tmp_path / "cache"
    steps = program.preview(*program.policies, env={"XDG_CACHE_HOME": str(cache)})

    created = [step["newState"] for step in steps if step["newState"]["type"].startswith("aws:")]
    assert {resource["provider"].split("::")[-2] for resource in created} == {"production"}
    assert by_type(steps)["aws:lb/targetGroup:TargetGroup"]["inputs"]["vpcId"] == UNKNOWN
    assert any(resource["urn"].endswith("/kubelet") for resource in created)
    assert sum(file.stat().st_size for file in cache.rglob("*")) < 2**21


def test_a_wrong_argument_is_a_type_error(tmp_path):
    (tmp_path / "wrong.py").write_text("""\
import pulumi
from kube_ha.components.aws import EksControlPlane
name = pulumi.Output.from_input("x")
cluster = EksControlPlane("a", scenario="production", region=name, workers=[{"name": "general", "count": 3}])
EksControlPlane("a", scenario="prod")
EksControlPlane("a", scenario="production", masters=3)
EksControlPlane("a", scenario="production", region=3)
EksControlPlane("a", scenario="production", workers=[{"name": "general", "size": 3}])
cluster.bucket_name
""")
    mypy = [sys.executable, "-m", "mypy", "--no-error-summary", str(tmp_path / "wrong.py")]
    errors = subprocess.run(mypy, cwd=ROOT, capture_output=True, text=True, check=False).stdout.splitlines()
    assert [int(line.split(":")[1]) for line in errors if ": error:" in line] == [5, 6, 7, 8, 9]


def test_package_schema_has_every_component_with_types():
    program = """
from kube_ha.components.package import provider
print(provider().schema)
"""
    schema = json.loads(
        subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, check=True).stdout
    )
    resources = {name.rpartition(":")[2]: resource for name, resource in schema["resources"].items()}
    assert resources.pop("ControlPlane")["requiredInputs"] == ["cloud", "scenario"]
    assert [resource["requiredInputs"] for resource in resources.values()] == [["scenario"]] * 6
    assert {"hosts", "ssh"} <= resources["HostsControlPlane"]["inputProperties"].keys()
    host = schema["types"]["kube-ha:index:HostSettings"]["properties"]
    assert [name for name in ("name", "address", "hostKey") if host[name].get("plain")] == ["name"]
    assert host["role"]["$ref"].endswith(":HostRole")
    eks = resources["EksControlPlane"]
    assert {"kubeconfig", "workerRoleArn"} <= eks["properties"].keys()
    assert "plain" not in eks["inputProperties"]["vpcId"]
    assert "existing VPC" in eks["inputProperties"]["vpcId"]["description"]
    assert len(schema["types"]["kube-ha:index:Scenario"]["enum"]) == 3
