"""A deleted cluster's leftovers in a cloud, unknown to any stack's state."""

from importlib import import_module
from typing import Final

from kube_ha.cli import configuration
from kube_ha.cli.engine import Engine
from kube_ha.components.registry import Cloud, Management

LEAVING: Final = (Cloud.AWS, Cloud.GCP)
"""Clouds whose folder here has `leftovers`."""


def sweep(engine: Engine) -> list[str]:
    """Remove what no cluster of the same name can be made beside; what stays, a line each, with what removes it."""
    settings = configuration.settings(engine)
    if settings.cloud not in LEAVING or settings.control_plane is not Management.MANAGED:
        return []
    # Its SDK is slow to import.
    session, leftovers = (import_module(f"kube_ha.cli.{settings.cloud}.{name}") for name in ("session", "leftovers"))
    return list(leftovers.sweep(session.of(engine), engine.stack, engine.resources()))


def volumes(engine: Engine) -> list[str]:
    """Those of a self-managed cluster's pods, once all else of the stack is gone: a line each, with what removes it."""
    settings = configuration.settings(engine)
    managed = settings.control_plane is Management.MANAGED
    if settings.cloud is not Cloud.AWS or managed or engine.resources():
        return []
    session, leftovers = (import_module(f"kube_ha.cli.aws.{name}") for name in ("session", "leftovers"))
    return list(leftovers.of_pods(session.of(engine), engine.stack))
