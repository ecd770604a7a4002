"""Which cloud a stack is rehearsed on. A cloud's SDK and emulator are imported only for its own stacks."""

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
"""Cloud and control plane → module with a context manager `scene(project, settings)`."""


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Scene]:
    """The pretended cloud of a stack, as long as it is rehearsed.

    Raises:
        RefusedError: there is none.
    """
    module = SCENES.get((settings.cloud, settings.control_plane))
    if module is None:
        raise RefusedError(f"stack {project.stack}: no emulator for a {settings.control_plane} {settings.cloud}")
    made: Any = import_module(module)
    with made.scene(project, settings) as opened:
        yield opened
