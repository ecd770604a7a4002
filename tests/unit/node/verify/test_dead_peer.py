"""A machine that is down, but still listed as Ready, fails no check of another Node."""

import json
from types import SimpleNamespace

import pytest

from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.verify import patience, run
from kube_ha.node.verify.results import Check, Outcome
from kube_ha.node.verify.target import Target
from tests.unit.node.verify.test_patience import answer, running


def node(name):
    status = {
        "conditions": [{"type": "Ready", "status": "True"}],
        "addresses": [{"type": "InternalIP", "address": f"address-of-{name}"}],
    }
    return {"metadata": {"name": name, "labels": {nodes.CONTROL_PLANE: ""}}, "spec": {}, "status": status}


@pytest.mark.parametrize(
    ("options", "started", "expected"),
    [
        ({"excluded": {"a": "silent"}}, (0, 1), {"b": Outcome.PASSED, "c": Outcome.PASSED}),
        ({"excluded": {"a": "silent", "b": "silent"}}, (0,), {"c": Outcome.NOT_APPLICABLE}),
        ({}, (1, 2), {"b": Outcome.PASSED, "c": Outcome.PASSED}),
        ({"nodes": ["b", "c"], "sample": 2}, (0, 1), {"b": Outcome.PASSED, "c": Outcome.PASSED}),
    ],
)
def test_masquerading_is_tested_against_a_running_machine(monkeypatch, options, started, expected):
    now = [0.0]
    monkeypatch.setattr(patience, "time", SimpleNamespace(monotonic=lambda: sum(now), sleep=now.append))
    pods = [item for index in started for role in ("client", "server") for item in running(f"{role}-{index}")]

    def kubectl(verb, subject, *rest, stdin=None):
        if verb == "exec":
            calls = json.loads(rest[-1]).items()
            return answer({key: "timed out" * ("address-of-a" in call) for key, call in calls})
        return json.dumps({"items": {"nodes": [node(name) for name in "abc"], run.KINDS: pods}.get(subject, [])})

    results = run.Verification(kubectl, Target(skipped=[Check.LOGS], **options)).run()
    assert {r.node: r.outcome for r in results if r.check is Check.MASQUERADE and r.node in expected} == expected
