"""A real API server's priority and fairness names and slows down a client."""

import http.client
import socket
from contextlib import ExitStack, closing

import pytest

from kube_ha.cli.access import throttle
from kube_ha.node.configuration import Configuration
from kube_ha.node.overload import busy_clients, fairness, subjects
from kube_ha.node.overload.processors import Processors
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.processes import eventually
from tests.support.api_server import admin_tls

USER = "system:serviceaccount:shop:reports"
MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture(scope="module", autouse=True)
def installed(api):
    api.kubectl.apply(fairness.manifests())
    api.kubectl("create", "clusterrolebinding", "all", "--clusterrole=cluster-admin", "--group=system:authenticated")


def send(api, path, user, group="system:serviceaccounts"):
    connection = http.client.HTTPSConnection(api.url.removeprefix("https://"), context=admin_tls(api.folder))
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
    connection.request("GET", path, headers={"Impersonate-User": user, "Impersonate-Group": group})
    return closing(connection)


def level(api, path, *identity):
    levels = api.kubectl.read_items(f"/apis/{fairness.API_VERSION}/prioritylevelconfigurations")
    with send(api, f"{path}?labelSelector=none", *identity) as connection:
        uid = connection.getresponse().getheader("X-Kubernetes-PF-PriorityLevel-UID")
    return next(entry["metadata"]["name"] for entry in levels if entry["metadata"]["uid"] == uid)


def test_client_with_many_lists_is_named_and_slowed_down_until_it_stops(api, context, monkeypatch):
    monkeypatch.setattr(Processors, "are_saturated_by", lambda *_: True)
    for number in range(12):
        api.kubectl.write("POST", MAPS, {"metadata": {"name": f"m{number}"}, "data": {"filler": "x" * 1_000_000}})
    step, protected = busy_clients.BusyClients(), context.configuration
    context.configuration = Configuration()
    with ExitStack() as unread:
        for _ in range(9):
            unread.enter_context(send(api, MAPS, USER))
        eventually(lambda: step.look(context) or context.warnings, "the client is named")
        assert context.warnings == {subjects.BUSY_CLIENT: f"{USER} overloads the API with list requests for configmaps"}
        assert context.culprits == {subjects.BUSY_CLIENT: (USER, "configmaps")}
        context.configuration = protected
        step.look(context)
    eventually(lambda: level(api, MAPS, USER) == fairness.THROTTLED, "its lists are slowed down")
    assert level(api, "/api/v1/secrets", USER) == level(api, MAPS, f"{USER}-2") == "workload-low"
    monkeypatch.setattr(busy_clients, "HOLD_SECONDS", 0)
    eventually(lambda: step.look(context) or level(api, MAPS, USER) == "workload-low", "the restriction ends")
    assert not context.warnings


def test_administrator_has_seats_that_other_users_cannot_take(api):
    eventually(lambda: level(api, MAPS, "admin", fairness.ADMINISTRATORS) == fairness.RESERVED, "it has its level")
    assert level(api, MAPS, "developer", "developers") == "global-default"


@pytest.mark.parametrize(("resource", "of_secrets"), [("", fairness.THROTTLED), ("jobs.batch", "workload-low")])
def test_command_throttles_a_user_and_undoes_that(api, resource, of_secrets):
    kubectl, user, jobs = Kubectl(str(api.folder / "kubeconfig")), "https://login.example#a user", "/apis/batch/v1/jobs"
    throttle.start(kubectl, user, resource)
    eventually(lambda: level(api, jobs, user) == fairness.THROTTLED, "the user is throttled")
    assert level(api, "/api/v1/secrets", user) == of_secrets
    throttle.undo(kubectl, user)
    eventually(lambda: level(api, jobs, user) == "workload-low", "the user is free")
    with pytest.raises(RefusedError, match="is not throttled"):
        throttle.undo(kubectl, user)
