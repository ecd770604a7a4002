"""Import each cloud's public component classes only when they are first used.

This avoids a circular import. The settings module imports each cloud's package to get its regions, and the component
classes import the settings module.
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
