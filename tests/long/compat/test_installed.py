"""The installed wheel in users' projects."""

import pytest
import yaml

from kube_ha.pulumi_sdk import TESTED
from tests.support.program.examples import UserProgram
from tests.support.program.wheels import KUBE_HA, PYTHON, ROOT, UV, install, run, wheel

__all__ = ["wheel"]


@pytest.mark.parametrize("sdk", TESTED)
def test_one_command_adds_policies_that_the_engine_enforces(wheel, sdk, tmp_path):
    program = UserProgram(tmp_path, "gke")
    (program.folder / ".venv").unlink()
    install(program.folder, wheel, f"pulumi=={sdk}")
    for _ in range(2):
        assert "--policy-pack policy" in run(program.folder, KUBE_HA, "add-policies")
    manifest = yaml.safe_load((program.folder / "policy/PulumiPolicy.yaml").read_text())
    assert manifest["runtime"]["options"]["virtualenv"] == "../.venv"
    program.pulumi("config", "set", "gcp:project", "shop-prod")
    program.write("""
import pulumi_gcp as gcp
from kube_ha.components.gcp import GkeControlPlane
ring = gcp.kms.KeyRing("ring", location="europe-west1")
used, _ = (gcp.kms.CryptoKey(name, key_ring=ring.id) for name in ("used-key", "other-key"))
encryption = {"state": "ENCRYPTED", "key_name": used.id}
gcp.container.Cluster("plain", location="europe-west1", database_encryption=encryption, initial_node_count=1)
GkeControlPlane("shop", scenario="production", region="europe-west1")
""")
    report = program.pulumi("preview", "--policy-pack", "policy", ok=False).partition("Policies:")[2]
    assert "keys-rotate" in report and "used-key" in report
    assert "other-key" not in report


def test_policies_get_their_own_environment_in_another_language_and_overwrite_nothing(wheel, tmp_path):
    install(tmp_path, wheel)
    project, command = tmp_path / "web", str(tmp_path / KUBE_HA)
    (project / "policy").mkdir(parents=True)
    (project / "policy/index.ts").touch()
    (project / "Pulumi.yaml").write_text("name: web\nruntime: nodejs\n")
    assert "--folder" in run(project, command, "add-policies", status=1)
    run(project, command, "add-policies", "--folder", "availability")
    run(project / "availability", PYTHON, "-c", "import kube_ha.policy.pack")
    assert (project / "availability/requirements.txt").read_text().startswith("kube-ha[policy]")


def test_missing_function_of_the_sdk_names_the_tested_versions():
    script = "import pulumi.runtime.sync_await as m; del m._sync_await; import kube_ha.components.inputs"
    assert f"pip install 'pulumi>={TESTED[0]}" in run(ROOT, UV[0], "-c", script, status=1)


def test_command_names_the_missing_extra():
    script = "import sys; sys.modules['googleapiclient'] = sys.modules['google.auth'] = None\n"
    script += "from kube_ha.cli.clouds.cloud_commands import for_cloud; for_cloud('gcp')"
    assert "pip install 'kube-ha[gcp]'" in run(ROOT, UV[0], "-c", script, status=1).rpartition("RefusedError")[2]
