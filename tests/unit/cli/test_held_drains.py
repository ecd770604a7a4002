"""Status and `up` name the PodDisruptionBudget that holds a drain."""

from unittest.mock import Mock
from urllib.parse import unquote_plus

import pytest

from kube_ha.cli import held_drains

SELECTOR = {
    "matchLabels": {"app": "web"},
    "matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["b", "c"]}],
}


def cluster(allowed, node):
    status = {"disruptionsAllowed": allowed, "currentHealthy": 1, "desiredHealthy": 1}
    budget = {"metadata": {"namespace": "shop", "name": "web"}, "spec": {"selector": SELECTOR}, "status": status}
    pod = {"metadata": {}, "spec": {"nodeName": node}, "status": {"phase": "Running"}}
    items = {
        "/apis/policy/v1/poddisruptionbudgets": [budget],
        "/api/v1/namespaces/shop/pods?labelSelector=app=web,a notin (b,c)": [pod],
    }
    return Mock(get_raw=lambda path: {"items": items[unquote_plus(path)]})


NODES = [{"metadata": {"name": "old"}, "spec": {"unschedulable": True}}, {"metadata": {"name": "new"}, "spec": {}}]


def test_budget_and_node_are_named():
    assert held_drains.find(cluster(0, "old"), NODES) == [
        "PodDisruptionBudget shop/web holds the drain of old: it allows no eviction (healthy pods: 1, required: 1)"
    ]


@pytest.mark.parametrize(("allowed", "node"), [(1, "old"), (0, "new")])
def test_budget_that_holds_nothing_is_not_named(allowed, node):
    assert held_drains.find(cluster(allowed, node), NODES) == []
