"""`kube-ha new hosts`. `tests/integration/program/test_package.py` tests the command as an installed package."""

import os
import subprocess
from types import SimpleNamespace

import pytest
import yaml

from kube_ha import testing
from kube_ha.cli import new


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(new, "distribution", lambda _: SimpleNamespace(version="1.2.3", read_text=lambda _: None))
    assert new.main(["hosts"], tmp_path) == 0
    return tmp_path


def test_a_new_project_for_hosts_runs_under_the_mocks(project):
    assert (project / "requirements.txt").read_text() == "kube-ha[hosts]==1.2.3\n"
    result = testing.run_stack("hosts", project)
    assert len(result.of_type("hosts:index:Host")) == len(result.outputs["zones"]) == 3
    assert result.outputs["endpoint"] == "https://192.0.2.10:7443"


def test_the_workflow_sets_up_ssh_before_the_preview(project):
    steps = yaml.safe_load((project / ".github/workflows/pull-request.yml").read_text())["jobs"]["preview"]["steps"]
    (step,) = (step for step in steps[:-1] if "SSH_PRIVATE_KEY" in step.get("env", {}))
    env = {"PATH": os.environ["PATH"], "HOME": str(project), **{name: f"{name}\nline 2" for name in step["env"]}}
    result = subprocess.run(["bash", "-ec", step["run"]], env=env, capture_output=True, check=True)

    assert result.stdout + result.stderr == b""
    assert {file.name: file.read_text() for file in (project / ".ssh").iterdir()} == {
        "config": "SSH_CONFIG\nline 2\n",
        "id_ed25519": "SSH_PRIVATE_KEY\nline 2\n",
        "known_hosts": "SSH_KNOWN_HOSTS\nline 2\n",
    }
    assert (project / ".ssh/id_ed25519").stat().st_mode & 0o777 == 0o600

    (project / ".ssh/id_ed25519").write_text("the runner's own key")
    assert subprocess.run(["bash", "-ec", step["run"]], env=env, capture_output=True, check=False).returncode != 0
    assert (project / ".ssh/id_ed25519").read_text() == "the runner's own key"
