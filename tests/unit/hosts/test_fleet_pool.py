"""Sessions that stay open between the resources of one update."""

import io
import json
from types import SimpleNamespace

import pytest

from kube_ha.hosts.fleet import Host, Inventory
from kube_ha.hosts.provider import kinds
from kube_ha.hosts.session import Session
from kube_ha.hosts.ssh import Target, UnreachableError
from kube_ha.node.hosts.release import HostRole
from kube_ha.node.kubernetes import host_configuration

ROLES = {"a": HostRole.CONTROL_PLANE, "b": HostRole.CONTROL_PLANE, "w": HostRole.WORKER}


class Network:
    def __init__(self):
        self.opened, self.written, self.down, self.alive = [], [], set(), set()

    def open(self, session):
        name, requests = session.name, []
        if name in self.down:
            raise UnreachableError(name)
        self.opened.append(name)
        self.alive.add(name)

        def respond():
            if name not in self.alive:
                return b""
            if json.loads(requests[-1])["method"] in ("put", "give_worker"):
                self.written.append(name)
            return b'{"result": ""}\n'

        stdin = SimpleNamespace(write=requests.append, flush=lambda: None)
        session._errors = io.BytesIO()
        session._process = SimpleNamespace(stdin=stdin, stdout=SimpleNamespace(readline=respond))
        return session._process

    def put(self, release="1"):
        hosts = (
            Host(
                name=name,
                address=name,
                role=role,
                member=False,
                release=release,
                target=Target(name=name, destination=name),
            )
            for name, role in ROLES.items()
        )
        inventory = Inventory(uid="u", hosts=tuple(hosts)).model_dump_json()
        inputs = {"inventory": inventory, "key": host_configuration.DESIRED, "content": "{}"}
        kinds.StoreObjectKind().apply(inputs, None, None)


@pytest.fixture
def network(monkeypatch):
    result = Network()
    monkeypatch.setattr(Session, "_open", lambda session: result.open(session))  # noqa: PLW0108 - must bind
    monkeypatch.setattr(kinds, "FLEETS", kinds.FleetPool())
    result.put()
    return result


def test_the_next_resource_uses_the_same_sessions(network):
    network.put()
    assert (network.opened, network.written) == (["a", "w"], ["a", "w"] * 2)


def test_another_release_gets_new_sessions(network):
    network.put(release="2")
    assert network.opened == ["a", "w"] * 2


def test_hosts_that_failed_or_rebooted_meanwhile_fail_no_write(network):
    network.alive.clear()
    network.down.add("a")
    network.put()
    assert network.written == ["a", "w", "b", "w"]
