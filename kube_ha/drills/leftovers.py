"""Removes the objects that a killed drill may have left in the API."""

from kube_ha.drills import application
from kube_ha.drills.api import Api
from kube_ha.drills.definitions import forget
from kube_ha.drills.drain import uncordon


def clear(api: Api) -> None:
    """Let pods on drained nodes again, and delete what drills defined and deployed; harmless when there is nothing.

    Raises:
        ApiError: the API refused.
    """
    uncordon(api)
    forget(api)
    application.remove(api)
