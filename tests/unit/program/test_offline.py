"""What exists only because official downloads cannot be reached everywhere stays behind the toolchain."""

import ast
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
OFFLINE = "kube_ha.offline"
WITHIN = ("kube_ha/offline/", "kube_ha/toolchain/", "kube_ha/bench/")
"""The toolchain takes tools, plugins and images from it, `make bench` the emulated cloud."""


def imported(file: Path) -> set[str]:
    """The modules that a file names."""
    nodes = list(ast.walk(ast.parse(file.read_text())))
    found = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    return found | {
        f"{node.module}.{one.name}" for node in nodes if isinstance(node, ast.ImportFrom) for one in node.names
    }


def test_nothing_but_the_toolchain_imports_it() -> None:
    files = [file for folder in ("kube_ha", "components", "policy") for file in (ROOT / folder).rglob("*.py")]
    others = [file for file in files if not file.relative_to(ROOT).as_posix().startswith(WITHIN)]
    assert len(others) > 300
    assert [file for file in others if any(name.startswith(OFFLINE) for name in imported(file))] == []
