"""Workers that stay unready are replaced one at a time. None is replaced while many are unready."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest

from kube_ha.node.base.cloud import KnownMachine, WorkerGroups
from kube_ha.node.base.step import StepError
from kube_ha.node.kubernetes.api import node_watch
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.node.workers import unready_workers
from kube_ha.node.workers.unready_workers import UNREADY_TIMEOUT_SECONDS, next_to_replace, responsible_node

NOW = datetime(2026, 12, 24, 3, 0, tzinfo=UTC)


def node(name: str, *, unready: float | None = None, status: str = "Unknown", **spec: Any) -> dict[str, Any]:
    """Return the Node of a worker, or of a control plane node for `master-…`, unready for `unready` seconds."""
    since = (NOW - timedelta(seconds=unready or 3600)).strftime("%Y-%m-%dT%H:%M:%SZ")
    condition = {"type": "Ready", "status": "True" if unready is None else status, "lastTransitionTime": since}
    label = "node-role.kubernetes.io/control-plane" if name.startswith("master") else GROUP_LABEL
    return {
        "metadata": {"name": name, "labels": {label: "general"}},
        "spec": {"providerID": f"aws:///eu-west-1a/i-{name}", **spec},
        "status": {"conditions": [condition]},
    }


def replaced(*found: dict[str, Any]) -> str | None:
    chosen = next_to_replace(found, NOW)
    return None if chosen is None else str(chosen["metadata"]["name"])


@pytest.mark.parametrize("status", ["Unknown", "False"])
def test_a_worker_that_stays_unready_is_replaced(status: str) -> None:
    assert replaced(node("a"), node("b", unready=UNREADY_TIMEOUT_SECONDS + 1, status=status)) == "b"
    assert replaced(node("a"), node("b", unready=UNREADY_TIMEOUT_SECONDS - 1, status=status)) is None


def test_longest_unready_worker_is_replaced_unless_too_many_are_unready() -> None:
    healthy = [node(f"well-{number}") for number in range(8)]
    assert replaced(*healthy, node("a", unready=700), node("b", unready=900)) == "b"
    assert replaced(*healthy, node("a", unready=700), node("b", unready=900), node("c", unready=1)) is None


def test_cordoned_control_plane_and_ungrouped_nodes_are_not_replaced() -> None:
    assert replaced(node("cordoned", unready=900, unschedulable=True)) is None
    assert replaced(node("master-1", unready=900)) is None
    own = node("own", unready=900)
    del own["metadata"]["labels"]
    assert replaced(own) is None


def test_node_without_a_status_is_not_replaced() -> None:
    new = node("new", unready=900)
    new["status"] = {}
    assert replaced(new) is None


def test_first_ready_control_plane_node_is_responsible() -> None:
    found = [node("master-1", unready=60), node("master-3"), node("master-2"), node("a-worker")]
    assert responsible_node(found) == "master-2"
    assert responsible_node(found[:1]) is None


NO_PLUGIN = (
    "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady"
    " message:Network plugin returns error: cni plugin not initialized"
)


@pytest.mark.parametrize(
    ("pod_network", "message", "stays"),
    [(False, NO_PLUGIN, True), (True, NO_PLUGIN, False), (False, "container runtime is down", False)],
)
def test_worker_that_waits_for_a_custom_network_plugin_is_not_replaced(
    pod_network: bool, message: str, stays: bool
) -> None:
    worker = node("a", unready=900, status="False")
    worker["status"]["conditions"][0] |= {"message": message, "lastTransitionTime": "2020-01-01T00:00:00Z"}
    context = mock.Mock(cloud=mock.Mock(spec=WorkerGroups))
    context.machine.name, context.machine.kubernetes.pod_network = "master-1", pod_network
    context.watched_nodes = None
    with mock.patch.object(node_watch, "list_nodes", return_value=[node("master-1"), worker]):
        unready_workers.UnreadyWorkers().look(context)
    assert context.cloud.replace_worker.call_args_list == ([] if stays else [mock.call("i-a")])


def test_a_node_cannot_have_another_instance_terminated() -> None:
    liar = node("a", unready=900, providerID="aws:///eu-west-1a/i-victim")
    liar["status"]["conditions"][0]["lastTransitionTime"] = "2020-01-01T00:00:00Z"
    context = mock.Mock(cloud=SimpleNamespace(replace_worker=mock.Mock()), watched_nodes=None)
    context.machine.name = "master-1"
    context.cloud.find_machines = lambda _: {"a": KnownMachine("i-a", frozenset(), is_worker=True)}
    with (
        mock.patch.object(node_watch, "list_nodes", return_value=[node("master-1"), liar]),
        pytest.raises(StepError, match="names the instance i-victim instead of i-a"),
    ):
        unready_workers.UnreadyWorkers().look(context)
    context.cloud.replace_worker.assert_not_called()


def test_worker_is_not_replaced_if_only_the_outdated_watch_shows_it_as_unready() -> None:
    stale = node("a", unready=900)
    stale["status"]["conditions"][0]["lastTransitionTime"] = "2020-01-01T00:00:00Z"
    context = mock.Mock(cloud=mock.Mock(spec=WorkerGroups), watched_nodes={"master-1": node("master-1"), "a": stale})
    context.machine.name = "master-1"
    with mock.patch.object(node_watch, "list_nodes", return_value=[node("master-1"), node("a")]) as list_nodes:
        unready_workers.UnreadyWorkers().look(context)
    assert (list_nodes.call_count, context.cloud.replace_worker.call_count) == (1, 0)
