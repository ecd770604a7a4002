"""Find the source files that a program needs, from its import statements."""

import ast
from collections.abc import Iterable, Iterator
from pathlib import Path


def imported_files(entry_points: Iterable[Path], project: Path, *, top_level_only: bool = False) -> set[Path]:
    """Return `entry_points` and the files in `project` that they import, also indirectly.

    Imports inside functions and conditions count too, unless `top_level_only` is set.

    Each package comes with its `__init__.py`. The top-level package does not, because its files belong to the
    workstation.
    """
    found: set[Path] = set()
    pending = list(entry_points)
    while pending:
        if (file := pending.pop()) in found or file.parent.parent == project or not file.is_file():
            continue
        found.add(file)
        packages = (folder for folder in file.parents if project in folder.parents)
        pending += (folder / "__init__.py" for folder in packages)
        for name in imported_names(file.read_text(encoding="utf-8"), top_level_only=top_level_only):
            path = project.joinpath(*name.split("."))
            pending += (path.with_suffix(".py"), path / "__init__.py")
    return found


def imported_names(source: str, *, top_level_only: bool = False) -> Iterator[str]:
    """Yield each name that `source` imports and that may be a module of kube-ha."""
    tree = ast.parse(source)
    for node in tree.body if top_level_only else ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names if alias.name.startswith("kube_ha."))
        elif isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("kube_ha."):
            yield node.module
            yield from (f"{node.module}.{alias.name}" for alias in node.names)
