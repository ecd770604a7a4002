"""Keeps the import names of earlier releases working. An old name gives the same module object as the new name.

`make` installs a copy of this file in a clone's .venv, so that `python -m drills` works.
The file must therefore import nothing from kube_ha.
"""

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import Final

EMPTY_PACKAGE: Final = ""

RELEASE_0_2: Final = {
    "kube_ha.aws": "kube_ha.components.aws",
    "kube_ha.azure": "kube_ha.components.azure",
    "kube_ha.gcp": "kube_ha.components.gcp",
    "kube_ha.local.self_managed": "kube_ha.components.local.self_managed",
    "kube_ha.component": "kube_ha.components.control_plane",
    "kube_ha.control_plane.clouds": "kube_ha.platforms.registry",
    "kube_ha.control_plane.contract": "kube_ha.components.base",
    "kube_ha.control_plane.pki": "kube_ha.components.pki",
    "kube_ha.policy.resource": "kube_ha.policy.resources",
}
"""Maps each module name of kube-ha 0.2 to its current name. An entry also covers the module's submodules."""

RELEASE_0_1: Final = {
    "bench": "tests.bench",
    "cli": "kube_ha.cli",
    "components.aws": EMPTY_PACKAGE,
    "components.aws.managed": "kube_ha.components.aws.managed.control_plane",
    "components.aws.self_managed": "kube_ha.components.aws.self_managed.control_plane",
    "components.azure": EMPTY_PACKAGE,
    "components.azure.managed": "kube_ha.components.azure.managed.control_plane",
    "components.control_plane": "kube_ha.components.base",
    "components.gcp": EMPTY_PACKAGE,
    "components.gcp.managed": "kube_ha.components.gcp.managed.control_plane",
    "components.lever_documentation": "kube_ha.reference.availability_documentation",
    "components.local": EMPTY_PACKAGE,
    "components.local.self_managed": "kube_ha.components.local.self_managed.control_plane",
    "components.settings": "kube_ha.settings.stack",
    "components.stack_name": "kube_ha.settings.rules.stack_name",
    "drills": "kube_ha.drills",
    "providers": EMPTY_PACKAGE,
    "providers.local": "kube_ha.local.provider",
    "rehearsal": "tests.emulation.runs",
    "toolchain": "kube_ha.toolchain",
}
"""Maps each module name of kube-ha 0.1.0 to its current name.

These aliases work only in a git clone, because top-level names such as `cli` could clash with a user's modules.
"""


class AliasLoader:
    """Import loader that returns a renamed module when its old name is imported."""

    def __init__(self, target: str) -> None:
        self.target = target

    def create_module(self, spec: ModuleSpec) -> None:
        """Return None, so that Python creates a placeholder that `exec_module` replaces with the renamed module."""

    def exec_module(self, module: ModuleType) -> None:
        # The import statement returns whatever is in sys.modules afterwards.
        sys.modules[module.__name__] = import_module(self.target)

    def get_code(self, name: str) -> CodeType:
        """Return the code that `python -m <old name>` runs."""
        source = f"import runpy; runpy.run_module({self.target!r}, run_name='__main__', alter_sys=True)"
        return compile(source, name, "exec")


class AliasFinder:
    """Import finder that resolves old module names.

    It must be first in `sys.meta_path`, or Python would load a second copy of each module in a renamed package.
    """

    def __init__(self) -> None:
        self.names: dict[str, str] = {}

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        new_name = self.new_name(name)
        # A user's own `cli` or `components.aws` wins. Our packages of 0.1.0 have an empty path.
        if new_name is None or (name in RELEASE_0_1 and (path or (path is None and PathFinder.find_spec(name)))):
            return None
        if new_name == EMPTY_PACKAGE:
            return ModuleSpec(name, None, is_package=True)
        return ModuleSpec(name, AliasLoader(new_name))  # type: ignore[arg-type]  # importlib.abc is slow to import

    def new_name(self, name: str) -> str | None:
        if name in self.names:
            return self.names[name]
        package, _, module = name.rpartition(".")
        new_package = self.new_name(package) if package else None
        loaded = sys.modules.get(package)
        if loaded is None or loaded.__name__ != new_package:
            return None
        new_name = f"{new_package}.{module}"
        # The module itself may have been renamed too. Another finder then knows its name.
        return new_name if find_spec(new_name) else None


FINDER: Final = AliasFinder()


def install(names: Mapping[str, str]) -> None:
    """Make old module names importable. `names` maps each old name to its current name."""
    FINDER.names.update(names)
    if FINDER not in sys.meta_path:
        sys.meta_path.insert(0, FINDER)
