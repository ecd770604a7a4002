"""A small Pulumi project, and a running process of kube-ha's language host."""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kube_ha.node.base.waiting import wait_until

REPOSITORY = Path(__file__).parents[3]
PULUMI = shutil.which("pulumi")
VIRTUAL_ENVIRONMENT = Path(sys.prefix)
engine = [
    pytest.mark.skipif(PULUMI is None, reason='pulumi is not on PATH: eval "$(bin/kube-ha env)"'),
]
PROJECT = f"""
name: three-lines
runtime: {{name: python, options: {{virtualenv: {VIRTUAL_ENVIRONMENT}}}}}
config:
  greeting: hello
"""
PROGRAM = """
import pulumi
config = pulumi.Config()
pulumi.export("greeting", config.require("greeting"))
pulumi.export("token", config.require_secret("token"))
"""
PACK = """
from pulumi_policy import EnforcementLevel, PolicyPack, StackValidationPolicy

def refuse(args, report):
    report("this stack is refused")

policy = StackValidationPolicy(name="refuse", description="Refuses every stack.", validate=refuse)
PolicyPack("refuses", enforcement_level=EnforcementLevel.MANDATORY, policies=[policy])
"""


class Project:
    """A Pulumi project in a folder, with a backend of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.env = {
            **os.environ,
            "PULUMI_BACKEND_URL": f"file://{folder}/state",
            "PULUMI_CONFIG_PASSPHRASE": "test",
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
            "PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL": "true",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
            "PULUMI_STACK": "test",
        }

    @classmethod
    def begun(cls, folder: Path) -> Project:
        """Create a project with a configured stack."""
        project = cls(folder)
        (folder / "state").mkdir()
        (folder / "Pulumi.yaml").write_text(PROJECT)
        project.program(PROGRAM)
        project.run("stack", "init", "test")
        project.run("config", "set", "--secret", "token", "hidden")
        return project

    def program(self, text: str) -> None:
        (self.folder / "__main__.py").write_text(text)

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        assert PULUMI is not None
        return subprocess.Popen(
            [PULUMI, *arguments, "--non-interactive"],
            cwd=self.folder,
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, *arguments: str, status: int = 0) -> str:
        with self.start(*arguments) as process:
            output, _ = process.communicate(timeout=120)
        assert (process.returncode == 0) == (status == 0), output
        return output


@pytest.fixture(scope="module")
def configured(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the directory of a project whose stack was never deployed."""
    return Project.begun(tmp_path_factory.mktemp("project")).folder


@pytest.fixture
def project(configured: Path, tmp_path: Path) -> Project:
    """Return a copy of the configured project."""
    return Project(shutil.copytree(configured, tmp_path / "project"))


@pytest.fixture
def host() -> Iterator[tuple[subprocess.Popen[str], str]]:
    """Yield a language host process and its address. The test acts as the engine."""
    command = [sys.executable, "-m", "kube_ha.offline.plugins.language_host", "127.0.0.1:1"]
    env = {**os.environ, "KUBE_HA_PYTHON_EXEC": "__main__.py"}  # Run the program without Pulumi's launcher.
    with subprocess.Popen(command, cwd=REPOSITORY, env=env, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        yield process, f"127.0.0.1:{process.stdout.readline().strip()}"
        process.kill()


def wait_for(path: Path) -> None:
    assert wait_until(path.exists, 60, 0.05), f"{path} never came"
