"""Selects the `Scene` for a stack. A cloud's SDK and emulator are imported only when a stack needs them."""

from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any, Final

from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud, Management
from kube_ha.offline.rehearsal.project import Project
from kube_ha.offline.rehearsal.scene import Scene
from kube_ha.settings.stack import Settings

SCENES: Final = {
    (Cloud.AWS, Management.SELF_MANAGED): "kube_ha.offline.rehearsal.self_managed_aws",
    (Cloud.AWS, Management.MANAGED): "kube_ha.offline.rehearsal.eks",
    (Cloud.AZURE, Management.MANAGED): "kube_ha.offline.rehearsal.aks",
    (Cloud.GCP, Management.MANAGED): "kube_ha.offline.rehearsal.gke",
}
"""Module for each cloud and management mode. Each module has a context manager `scene(project, settings)`."""


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Scene]:
    """Yield the emulated cloud for a stack.

    Raises:
        RefusedError: The stack's platform cannot be emulated.
    """
    module = SCENES.get((settings.cloud, settings.control_plane))
    if module is None:
        raise RefusedError(
            f"stack {project.stack}: no emulator for a {settings.control_plane} control plane on {settings.cloud}"
        )
    implementation: Any = import_module(module)
    with implementation.scene(project, settings) as opened:
        yield opened
