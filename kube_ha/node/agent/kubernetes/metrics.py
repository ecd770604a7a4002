"""metrics-server in a running cluster: ours, unless there is one of the user's."""

from datetime import UTC, datetime, timedelta
from typing import Final

from kube_ha.node.agent.base.kubectl import Changes, Kubectl
from kube_ha.node.agent.base.reader import Reader
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import metrics_server
from kube_ha.node.kubernetes.addons import NAMESPACE

API_SERVICE: Final = f"/apis/apiregistration.k8s.io/v1/apiservices/{metrics_server.API}"
DEPLOYMENT: Final = f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{metrics_server.NAME}"

START: Final = timedelta(seconds=60)
"""It answers when it has asked all kubelets twice, 15 s apart."""


def changes(kubectl: Kubectl, machine: Machine) -> Changes:
    """The changes towards the stack's settings. Ours is removed if the user has one, or wants none."""
    found = kubectl.get("apiservice", metrics_server.API)
    free = found is None or metrics_server.ours(found)
    if free and machine.kubernetes.metrics_server:
        return metrics_server.objects(machine), []
    return [], [*([metrics_server.api_service()] if free else []), *metrics_server.objects(machine)]


def keep(machine: Machine, reader: Reader, kubectl: Kubectl) -> str | None:
    """Have questions sent to it once it can answer, and make it again when it, or the user's, was deleted; what was
    done."""
    if not machine.kubernetes.metrics_server:
        return None
    found = reader.get(API_SERVICE)
    if found is not None and not metrics_server.ours(found):
        return None
    deployment = reader.get(DEPLOYMENT)
    if deployment is None:
        kubectl.apply(metrics_server.objects(machine))
        return f"{metrics_server.NAME} was not there: made"
    if found is None and deployment.get("status", {}).get("availableReplicas"):
        kubectl.apply([metrics_server.api_service()])
        return f"{metrics_server.API} is answered by {metrics_server.NAME}"
    return None


def starting(reader: Reader, name: str) -> bool:
    """Whether the API called `name` is ours and has been silent for no longer than a start takes."""
    found = reader.get(API_SERVICE) if name == metrics_server.API else None
    if found is None or not metrics_server.ours(found):
        return False
    since = [one["lastTransitionTime"] for one in found["status"]["conditions"] if one["type"] == "Available"]
    return any(datetime.now(UTC) - datetime.fromisoformat(time) < START for time in since)
