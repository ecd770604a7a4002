"""`kube-ha new hosts`. `tests/long/compat/test_package.py` tests the command as an installed package."""

import os
import subprocess
import sys
from importlib.metadata import version
from types import SimpleNamespace

import pytest
import yaml

from kube_ha import testing
from kube_ha.cli.stack import new


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(new, "distribution", lambda _: SimpleNamespace(version="1.2.3", read_text=lambda _: None))
    assert new.main(["hosts"], tmp_path) == 0
    return tmp_path


def test_a_new_project_for_hosts_runs_under_the_mocks(project):
    pins = [f"{name}=={version(name)}" for name in ("pulumi-random", "pulumi-tls")]
    assert (project / "requirements.txt").read_text().splitlines() == ["kube-ha[hosts]==1.2.3", *pins]
    result = testing.run_stack("hosts", project)
    assert len(result.of_type("hosts:index:Host")) == len(result.outputs["zones"]) == 3
    assert result.outputs["endpoint"] == "https://192.0.2.10:7443"


def test_no_file_names_the_python_environment_of_this_computer(project):
    subprocess.run(["git", "init", "--quiet"], cwd=project, check=True)
    listed = subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], cwd=project, text=True)
    assert {"Pulumi.yaml", ".venv"} & set(listed.split()) == {"Pulumi.yaml"}
    assert [name for name in listed.split() if sys.prefix in (project / name).read_text()] == []


@pytest.mark.parametrize("has_old_link", [False, True])
def test_the_environment_has_kube_has_packages_and_survives_pulumi_install(project, has_old_link):
    environment = project / ".venv"
    if has_old_link:
        environment.rename(project / "unused")
        environment.symlink_to(sys.prefix)
        assert new.main(["hosts"], project) == 0
    # The first step of `pulumi install`.
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", environment], check=True)
    script = "import pip, pulumi_policy, sys, uv; uv.find_uv_bin(); print(sys.prefix)"
    assert subprocess.check_output([environment / "bin/python", "-Ic", script], text=True) == f"{environment}\n"


def test_a_requirement_that_only_this_computer_can_install_is_reported(project, capsys):
    assert "path on this computer" not in capsys.readouterr().err
    (project / "requirements.txt").write_text("kube-ha[hosts] @ file:///home/me/kube-ha\n")
    assert new.main(["hosts"], project) == 0
    assert "path on this computer" in capsys.readouterr().err


def test_a_local_stack_gets_only_the_job_that_needs_no_state(project, tmp_path_factory):
    folder = tmp_path_factory.mktemp("local")
    assert new.main(["local"], folder) == 0
    (file,) = (folder / ".github/workflows").iterdir()
    assert list(yaml.safe_load(file.read_text())["jobs"]) == ["test"]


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
