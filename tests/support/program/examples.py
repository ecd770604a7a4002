"""Programs of a user's own, run by the real engine on emulated clouds."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.offline.tools import go_build
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.install_method import InstallMethodError
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tool import GoModules
from tests.emulation.providers.ledger import FOLDER_VARIABLE
from tests.emulation.runs import environment

ROOT = Path(__file__).resolve().parents[3]
NOT_OURS = shutil.ignore_patterns("*.pyc.*", "node_modules", "sdks")
BROUGHT = {"yaml": "pulumi-language-yaml"}
"""Example → the tool that runs it."""
BUILT = {"typescript": "pulumi-language-nodejs", "go": "pulumi-language-go"}
"""The same of those for which `pulumi install` writes an SDK first."""


def host(language: str, into: Path) -> Path:
    """The folder of what runs an example. Official releases of Pulumi bring all of them."""
    try:
        if language in BROUGHT:
            return binary(BROUGHT[language]).parent
        if language == "typescript" and shutil.which("npm") is None:
            pytest.skip("no npm on PATH")
        if official := shutil.which(BUILT[language]):
            return Path(official).parent
        if (go := shutil.which("go")) is None:
            pytest.skip("no Go on PATH")
        into.mkdir()
        way = GoModules(module="pulumi", packages={BUILT[language]: "./languages"}, tags="osusergo,grpcnotrace")
        go_build.obtain(way, into, Path(go), host_platform())
    except (MissingToolError, InstallMethodError) as error:
        pytest.skip(str(error))
    return into


class OwnProgram:
    """A copy of an example in a user's folder, with kube_ha beside it as if installed, and a stack `prod`."""

    def __init__(self, top, example, cloud=None):
        self.top, self.folder = top, top / "examples" / example
        shutil.copytree(ROOT / "examples" / example, self.folder, ignore=NOT_OURS)
        for part in ("package", "kube_ha", "policy", "tests/emulation"):
            shutil.copytree(ROOT / part, top / part, ignore=NOT_OURS)
        shutil.copy(ROOT / "requirements.lock", top)
        for place in (top, self.folder):
            (place / ".venv").symlink_to(sys.prefix)
        environment.install_mock_providers(top / "home", top / "tests/emulation/providers")
        ours = {FOLDER_VARIABLE: str(top / "ledger"), "PYTHONPATH": str(top), "CI": "true", **(cloud or {})}
        self.env = environment.full_environment(top / "home", top / "state", ours)
        if example in (*BROUGHT, *BUILT):
            self.env["PATH"] = f"{host(example, top / 'host')}:{self.env['PATH']}"
        if example in BUILT:
            # The package's own environment is there already: nothing may make it or change it.
            (top / "package/requirements.txt").unlink()
            self.pulumi("install", env={"PULUMI_PYTHON_CMD": "true"})
        self.pulumi("stack", "init", "prod")
        self.policies = ("--policy-pack", str(top / "policy"))

    def run(self, *command, ok=True, env=None):
        """Return a command's output. `ok` says whether it must succeed or fail."""
        env = {**self.env, **(env or {})}
        done = subprocess.run(command, cwd=self.folder, env=env, capture_output=True, text=True, check=False)
        assert (done.returncode == 0) is ok, done.stdout[-6000:] + done.stderr[-3000:]
        return done.stdout if ok else done.stdout + done.stderr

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
