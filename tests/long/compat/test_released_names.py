"""Every module of 0.3.0 and 0.4.0 has its functions, classes and constants. The names come from Git."""

import ast
import io
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

pytestmark = pytest.mark.filterwarnings("ignore:kube-ha renamed")

ROOT = Path(__file__).resolve().parents[3]


def released_modules(release):
    command = ["git", "archive", release, "kube_ha", "components", "policy"]
    with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(command, cwd=ROOT))) as archive:
        for entry in archive:
            if entry.name.endswith(".py") and not entry.name.endswith("__main__.py"):
                name = entry.name.removeprefix("kube_ha/").removesuffix(".py").replace("/", ".")
                yield f"kube_ha.{name}".removesuffix(".__init__"), ast.parse(archive.extractfile(entry).read())


def defined_names(tree):
    for node in tree.body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.AnnAssign | ast.Assign):
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            yield from (target.id for target in targets if isinstance(target, ast.Name))


@pytest.mark.parametrize("release", ["41d7be7a", "9657b062"])
def test_every_released_name_can_be_imported(release):
    missing = []
    for module, tree in released_modules(release):
        statements = [f"from {module} import {name}" for name in defined_names(tree) if not name.startswith("_")]
        package, _, last = module.rpartition(".")
        for statement in (f"import {module}", *([f"from {package} import {last}"] if package else []), *statements):
            try:
                exec(statement, {})  # noqa: S102
            except ImportError as error:
                missing.append(f"{statement}: {error}")
    assert not missing, "\n".join(missing)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("kube_ha.cli --help", "undelete"),
        ("kube_ha.drills list", "master-kill"),
        ("kube_ha.toolchain --help", "ready"),
        ("kube_ha.toolchain.cloud_artifacts --help", "--architecture"),
        ("kube_ha.local.provider --help", "purge"),
        ("kube_ha.settings.reference", "kubernetesVersion"),
    ],
)
def test_released_entry_points_run(arguments, expected):
    assert expected in subprocess.check_output([sys.executable, "-m", *arguments.split()], cwd=ROOT, text=True)
