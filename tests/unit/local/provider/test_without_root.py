"""Tests that the provider fails if it cannot read the local cloud's state, as in `pulumi destroy` without sudo."""

import pytest
from pulumi.runtime.proto import provider_pb2

from kube_ha.local.clients.client import Client
from kube_ha.local.cloud import state
from kube_ha.local.provider.provider import LocalProvider
from kube_ha.plugins.properties import to_struct
from tests.support.permissions import without_access

ENGINE = "127.0.0.1:1"
"""Address of Pulumi's engine, which these requests never call."""
URN = "urn:pulumi:local::kube-ha::local:index:Network::network"
NETWORK = to_struct({"name": "network", "cidr": "10.200.0.0/16", "zones": ["a"]})
REQUESTS = {
    "Check": provider_pb2.CheckRequest(urn=URN, news=NETWORK),
    "Diff": provider_pb2.DiffRequest(urn=URN, id="network-1", old_inputs=NETWORK, news=NETWORK),
    "Read": provider_pb2.ReadRequest(urn=URN, id="network-1"),
    "Delete": provider_pb2.DeleteRequest(urn=URN, id="network-1"),
}


class AbortedError(Exception):
    pass


class Context:
    def abort(self, _code, message):
        raise AbortedError(message)


@pytest.mark.parametrize("method", REQUESTS)
def test_a_request_fails_and_names_sudo(method, tmp_path):
    state.save(state.State(), tmp_path / "state.json")
    provider = LocalProvider(ENGINE, Client(tmp_path))
    with pytest.raises(AbortedError, match=r"cannot read .*state\.json.* with sudo"), without_access(tmp_path):
        getattr(provider, method)(REQUESTS[method], Context())


def test_resources_count_as_deleted_if_the_state_really_is_gone(tmp_path):
    provider = LocalProvider(ENGINE, Client(tmp_path / "missing"))
    assert provider.Read(REQUESTS["Read"], Context()).id == ""
    provider.Delete(REQUESTS["Delete"], Context())
    assert not (tmp_path / "missing").exists()
