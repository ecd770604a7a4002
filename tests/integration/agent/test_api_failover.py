"""Clients on a node leave an API server that is gone, and only then does the node differ from what Kubernetes made."""

import json
import subprocess
import sys

import pytest

from kube_ha.node.kubernetes import api_failover
from kube_ha.node.kubernetes.api_failover import FAILURES, LIST_SECONDS, REMEMBERED_SECONDS, RETURN_SECONDS, Servers
from tests.support.agent.processes import in_namespaces, needs_root

FIRST, SECOND, THIRD = [(f"10.77.0.{number}", 6443) for number in (1, 2, 3)]


def test_clients_of_a_silent_api_server_are_served_by_the_others_and_told_when_they_send() -> None:
    assert json.loads(in_namespaces(sys.executable, "-m", "tests.support.agent.failover_network")[-1]) == {
        "while all answer": {"clients of": ["10.77.0.1", "10.77.0.2", "10.77.0.3"], "changed": False},
        "begun": ["10.77.0.1", "10.77.0.2"],
        "listening": [[False, "nothing"], [True, "ConnectionResetError"]],
        "asking": ["more"],
        "while one is gone": True,
        "without the program": "as before",
        "questions that were accepted": 0,
    }


@pytest.fixture
def servers() -> Servers:
    """Three that answer."""
    made = Servers()
    made.take([FIRST, SECOND, THIRD], 0)
    made.judge([FIRST, SECOND, THIRD], 0)
    return made


def test_one_is_gone_after_failures_in_a_row_and_back_when_it_has_answered_for_a_while(servers: Servers) -> None:
    for _ in range(FAILURES - 1):
        servers.judge([FIRST, SECOND], 1)
        assert (servers.doubted(), servers.gone(), servers.serving()) == (True, set(), [])
    servers.judge([FIRST, SECOND], 1)
    assert (servers.doubted(), servers.gone(), servers.serving()) == (False, {THIRD}, [FIRST, SECOND])
    servers.judge([FIRST, SECOND, THIRD], 2)
    assert (servers.gone(), servers.serving()) == (set(), [FIRST, SECOND]), "it listens before it is ready"
    servers.judge([FIRST, SECOND, THIRD], 1 + RETURN_SECONDS)
    assert servers.serving() == []


def test_when_none_answers_clients_go_where_kubernetes_sends_them(servers: Servers) -> None:
    for _ in range(FAILURES):
        servers.judge([], 1)
    assert servers.serving() == []


def test_one_that_left_the_list_is_asked_while_clients_may_have_connections_to_it_but_gets_no_new_ones(
    servers: Servers,
) -> None:
    for _ in range(FAILURES):
        servers.judge([SECOND, THIRD], 1)
    servers.take([FIRST, SECOND], LIST_SECONDS)
    assert set(servers.known()) == {FIRST, SECOND, THIRD}
    assert servers.serving() == [SECOND]
    servers.take([], REMEMBERED_SECONDS)
    servers.take([FIRST, SECOND], REMEMBERED_SECONDS)
    assert set(servers.known()) == {FIRST, SECOND}, "an empty list says nothing"


@needs_root
def test_rules_for_a_single_one_are_rules_too() -> None:
    check = ["unshare", "--net", "nft", "--check", "--file", "-"]
    subprocess.run(check, input=api_failover.rules("10.96.0.1", [FIRST]), text=True, check=True)
