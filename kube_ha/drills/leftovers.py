"""Clean up the API objects that a killed drill may have left behind."""

from kube_ha.drills import application
from kube_ha.drills.api import Api
from kube_ha.drills.crds import delete_crds
from kube_ha.drills.drain import uncordon


def clear(api: Api) -> None:
    """Uncordon drained nodes, and delete the drill's CRDs and test application if they exist.

    Raises:
        ApiError: The API rejected a request.
    """
    uncordon(api)
    delete_crds(api)
    application.remove(api)
