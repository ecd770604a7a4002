"""Runs the example programs with the real engine on emulated clouds."""

import json
import shutil
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

import pytest

from kube_ha.offline.tools import go_build
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools import plugins
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.tool import GoModules
from tests.emulation.providers.ledger import FOLDER_VARIABLE
from tests.emulation.runs import environment

ROOT = Path(__file__).resolve().parents[3]
IGNORED_FILES = shutil.ignore_patterns("*.pyc.*", "node_modules", "sdks")
HOSTS_WITHOUT_SDK = {"yaml": "pulumi-language-yaml"}
"""Language host of each example that needs no generated SDK."""
HOSTS_WITH_SDK = {"typescript": "pulumi-language-nodejs", "go": "pulumi-language-go"}
"""Language host of each example whose SDK `pulumi install` generates."""


def host(language: str, into: Path) -> Path:
    """Return the directory of the language host. Official Pulumi releases include all language hosts."""
    try:
        if language in HOSTS_WITHOUT_SDK:
            return binary(HOSTS_WITHOUT_SDK[language]).parent
        if language == "typescript" and shutil.which("npm") is None:
            pytest.skip("no npm on PATH")
        if official := shutil.which(HOSTS_WITH_SDK[language]):
            return Path(official).parent
        if (go := shutil.which("go")) is None:
            pytest.skip("no Go on PATH")
        into.mkdir()
        method = GoModules(
            module="pulumi", packages={HOSTS_WITH_SDK[language]: "./languages"}, tags="osusergo,grpcnotrace"
        )
        go_build.obtain(method, into, Path(go), host_platform())
    except (MissingToolError, InstallMethodError) as error:
        pytest.skip(str(error))
    return into


class UserProgram:
    """Copy of an example as a user would have it, with kube_ha importable and a stack named `prod`."""

    def __init__(self, top, example, cloud=None):
        self.top, self.folder = top, top / "examples" / example
        shutil.copytree(ROOT / "examples" / example, self.folder, ignore=IGNORED_FILES)
        for part in ("package", "kube_ha", "policy", "tests/emulation"):
            shutil.copytree(ROOT / part, top / part, ignore=IGNORED_FILES)
        for file in ("requirements.lock", "tests/__init__.py"):
            shutil.copy(ROOT / file, top / file)
        for place in (top, self.folder):
            (place / ".venv").symlink_to(sys.prefix)
        environment.install_mock_providers(top / "home", top / "tests/emulation/providers")
        variables = {FOLDER_VARIABLE: str(top / "ledger"), "PYTHONPATH": str(top), "CI": "true", **(cloud or {})}
        self.env = environment.full_environment(top / "home", top / "state", variables)
        if example in (*HOSTS_WITHOUT_SDK, *HOSTS_WITH_SDK):
            self.env["PATH"] = f"{host(example, top / 'host')}:{self.env['PATH']}"
        if example in HOSTS_WITH_SDK:
            # The package's virtual environment already exists. `pulumi install` must not create or change it.
            (top / "package/requirements.txt").unlink()
            # Pulumi would download the provider of every SDK in that environment, and this SDK has no mock.
            (unused := plugins.folder(top / "home", "hcloud", version("pulumi-hcloud"))).mkdir()
            (unused / "pulumi-resource-hcloud").touch(0o755)
            self.pulumi("install", env={"PULUMI_PYTHON_CMD": "true", "PIP_DRY_RUN": "1"})
        self.pulumi("stack", "init", "prod")
        self.policies = ("--policy-pack", str(top / "policy"))

    def run(self, *command, ok=True, env=None):
        """Return a command's output. `ok` says whether it must succeed or fail."""
        env = {**self.env, **(env or {})}
        result = subprocess.run(command, cwd=self.folder, env=env, capture_output=True, text=True, check=False)
        assert (result.returncode == 0) is ok, result.stdout[-6000:] + result.stderr[-3000:]
        return result.stdout if ok else result.stdout + result.stderr

    def pulumi(self, *arguments, **options):
        return self.run(str(binary("pulumi")), "--non-interactive", *arguments, **options)

    def kube_ha(self, *arguments, **options):
        return self.run(sys.executable, "-m", "kube_ha", *arguments, **options)

    def up(self, *arguments, **options):
        return self.pulumi("up", "--yes", "--skip-preview", "--suppress-progress", *arguments, **options)

    def preview(self, *arguments, **options):
        """Return the preview's steps that change something."""
        steps = json.loads(self.pulumi("preview", "--json", *arguments, **options))["steps"]
        return [step for step in steps if step["op"] != "same"]

    def resources(self):
        return json.loads(self.pulumi("stack", "export"))["deployment"].get("resources") or []

    def write(self, program):
        (self.folder / "__main__.py").write_text(program)


def by_type(steps):
    return {step["newState"]["type"]: step["newState"] for step in steps}
