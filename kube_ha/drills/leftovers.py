"""Clean up the API objects that a killed drill may have left behind."""

from kube_ha.drills import application
from kube_ha.drills.api import Api
from kube_ha.drills.crds import delete_crds
from kube_ha.drills.drain import uncordon


def clear(api: Api) -> None:
    uncordon(api)
    delete_crds(api)
    application.remove(api)
