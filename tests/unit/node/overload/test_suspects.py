"""Which sequences of observations name a client."""

from unittest.mock import Mock

import pytest

from kube_ha.node.overload import clients
from kube_ha.node.overload.busy_clients import BusyClients
from tests.support.agent.recorded import only_master

LOAD = clients.Load("reports", "list", "configmaps")


@pytest.mark.parametrize(
    ("rounds", "is_named"),
    [("busy calm busy calm busy", True), ("busy busy absent busy", False), ("busy calm calm calm", False)],
)
def test_overloaded_rounds_add_up_only_while_the_load_continues(tmp_path, monkeypatch, rounds, is_named):
    step, context = BusyClients(), only_master(tmp_path)
    for state in rounds.split():
        monkeypatch.setattr(clients, "seats_by_load", Mock(return_value={} if state == "absent" else {LOAD: [1] * 20}))
        step._observe(context, Mock(read_text=Mock(return_value="")), is_saturated=state == "busy")
    assert (LOAD in step._seen) is is_named
