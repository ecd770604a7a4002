"""Shorten the start of kube-ha's short-lived processes. This module imports only the standard library."""

import atexit
import gc
import os
import sys
from importlib.util import find_spec, module_from_spec
from typing import Final

ALLOCATIONS_PER_COLLECTION: Final = 200_000
"""Imports create about this many objects and almost no garbage. Python's default is to collect after every 700."""


def tune_interpreter() -> None:
    """Collect garbage rarely, and not at exit. Call this before the slow imports."""
    gc.set_threshold(ALLOCATIONS_PER_COLLECTION)
    atexit.register(gc.freeze)
    # Otherwise pydantic reads the metadata of every installed package.
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "__all__")


def import_protocol_only() -> None:
    """Let a plugin import the modules of `pulumi.runtime.proto` without the rest of Pulumi's SDK, which takes twice as
    long. This process cannot use the SDK afterwards.
    """
    for package in ("pulumi", "pulumi.runtime", "pulumi.runtime.proto"):
        if package not in sys.modules and (spec := find_spec(package)):
            sys.modules[package] = module_from_spec(spec)
