"""Select the `Scene` for a stack. A cloud's SDK and emulator are imported only when a stack needs them."""

from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any, Final

from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.stack import Settings
from tests.emulation.runs.project import Project
from tests.emulation.runs.scene import Scene

SCENES: Final = {
    (Cloud.AWS, Management.SELF_MANAGED): "tests.emulation.runs.self_managed_aws",
    (Cloud.AWS, Management.MANAGED): "tests.emulation.runs.eks",
    (Cloud.AZURE, Management.MANAGED): "tests.emulation.runs.aks",
    (Cloud.GCP, Management.MANAGED): "tests.emulation.runs.gke",
}
"""Module for each cloud and management mode. Each module has a context manager `scene(project, settings)`."""


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Scene]:
    module = SCENES.get((settings.cloud, settings.control_plane))
    if module is None:
        raise RefusedError(
            f"stack {project.stack}: no emulator for a {settings.control_plane} control plane on {settings.cloud}"
        )
    implementation: Any = import_module(module)
    with implementation.scene(project, settings) as opened:
        yield opened
