"""Import each cloud's public component classes only when they are first used.

Importing a cloud's package therefore does not load that cloud's SDK, which is slow and may not be installed.
"""

from collections.abc import Callable, Collection
from importlib import import_module


def exports(module: str, names: Collection[str]) -> Callable[[str], object]:
    """Return a package-level `__getattr__` that imports `names` from `module`."""

    def attribute(name: str) -> object:
        if name not in names:
            raise AttributeError(f"module {module.rpartition('.')[0]!r} has no attribute {name!r}")
        return getattr(import_module(module), name)

    return attribute
