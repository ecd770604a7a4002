"""Tests that the substitutes for official downloads are used only through the toolchain."""

import ast
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
OFFLINE = "kube_ha.offline"
ALLOWED_IMPORTERS = ("kube_ha/offline/", "kube_ha/toolchain/")
"""Packages that may import kube_ha.offline. The toolchain uses its tools, plugins and images, and the benchmark uses
the emulated cloud.
"""


def imported(file: Path) -> set[str]:
    """Return the names that a file imports."""
    nodes = list(ast.walk(ast.parse(file.read_text())))
    modules = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    return modules | {
        f"{node.module}.{member.name}" for node in nodes if isinstance(node, ast.ImportFrom) for member in node.names
    }


def test_only_the_toolchain_and_benchmark_import_the_offline_package() -> None:
    files = [file for folder in ("kube_ha", "components", "policy") for file in (ROOT / folder).rglob("*.py")]
    others = [file for file in files if not file.relative_to(ROOT).as_posix().startswith(ALLOWED_IMPORTERS)]
    assert len(others) > 300
    assert [file for file in others if any(name.startswith(OFFLINE) for name in imported(file))] == []
