"""Export a cloud's public classes on first use, to avoid a circular import.

The settings import each cloud's package for its regions, and the public classes import the settings.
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
