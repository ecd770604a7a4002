"""The examples of docs/package.md, previewed by the real engine on an emulated AWS."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.offline.rehearsal import environment
from kube_ha.offline.tools import go_build
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.tool import GoModules
from kube_ha.toolchain.way_error import WayError

ROOT = Path(__file__).resolve().parents[3]
NOT_OURS = shutil.ignore_patterns("*.pyc.*", "node_modules", "sdks")
BROUGHT = {"python": "pulumi", "yaml": "pulumi-language-yaml"}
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
        go_build.obtain(way, into, Path(go), here())
    except (MissingToolError, WayError) as error:
        pytest.skip(str(error))
    return into


def preview_example(language, tmp_path):
    """Return the resources of the example's preview, by type."""
    runs = host(language, tmp_path / "host")
    for part in ("examples", "package", "kube_ha", "stacks", "policy"):
        shutil.copytree(ROOT / part, tmp_path / part, ignore=NOT_OURS)
    shutil.copy(ROOT / "requirements.lock", tmp_path)
    folder = tmp_path / "examples" / language
    for place in (tmp_path, folder):
        (place / ".venv").symlink_to(sys.prefix)
    environment.stand_in(tmp_path / "home", tmp_path / "kube_ha/offline/plugins")
    env = {**os.environ, **environment.variables(tmp_path / "home", tmp_path / "state"), "PYTHONPATH": str(tmp_path)}
    env["PATH"] = f"{runs}:{env['PATH']}"
    pulumi = [str(binary("pulumi")), "--non-interactive", "--cwd", str(folder)]
    if language in BUILT:
        # The package's own environment is there already: nothing may make it or change it.
        (tmp_path / "package/requirements.txt").unlink()
        installing = {**env, "PULUMI_PYTHON_CMD": "true"}
        done = subprocess.run([*pulumi, "install"], env=installing, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    subprocess.run([*pulumi, "stack", "init", "company"], env=env, check=True, capture_output=True)
    shown = subprocess.run([*pulumi, "preview", "--json"], env=env, capture_output=True, text=True, check=False)
    assert shown.returncode == 0, shown.stdout[-3000:] + shown.stderr[-3000:]
    return {step["newState"]["type"]: step["newState"] for step in json.loads(shown.stdout)["steps"]}
