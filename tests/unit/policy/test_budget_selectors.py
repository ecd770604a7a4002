"""The rule for PodDisruptionBudgets understands every form of label selector."""

import pytest

from kube_ha.policy.properties import Properties
from kube_ha.policy.rules.workloads import selects


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({}, False),
        ({"selector": {}}, True),
        ({"selector": {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]}}, True),
        (
            {"selector": {"matchLabels": {"app": "web"}, "matchExpressions": [{"key": "a", "operator": "Exists"}]}},
            False,
        ),
    ],
)
def test_selector(spec, expected):
    assert selects(Properties({"spec": spec}), {"app": "web"}) is expected
