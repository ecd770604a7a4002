"""Clean up the API objects that a killed drill may have left behind."""

from kube_ha.drills.clients import application
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.crds import delete_crds
from kube_ha.drills.clients.drain import uncordon
from kube_ha.drills.tenants import accounts


def clear(api: Api) -> None:
    uncordon(api)
    delete_crds(api)
    application.remove(api)
    accounts.remove(api)
