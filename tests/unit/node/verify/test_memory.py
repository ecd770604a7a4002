"""A change that uses up a control plane node's memory is stopped, and an eviction is not blamed on the network."""

import json
from datetime import UTC, datetime
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.verify import guard, memory, patience, run
from kube_ha.node.verify.results import Check, Outcome, Result
from kube_ha.node.verify.target import Target
from tests.unit.node.verify.test_patience import NODE, START, running

CHANGED_AT = 3


@pytest.fixture
def pauses(monkeypatch):
    now = [0.0]
    clock = SimpleNamespace(monotonic=lambda: sum(now), time=lambda: START + sum(now), sleep=now.append)
    for module in (patience, memory, run):
        monkeypatch.setattr(module, "time", clock)
    return now


@pytest.mark.parametrize("low", ["node", "pods"])
@pytest.mark.parametrize(
    ("before", "after", "skipped", "is_stopped"),
    [
        (700, 104, (), True),
        (700, 250, (), False),
        (250, 104, (), False),
        (700, 104, ("memory",), False),
        (700, None, (), False),
    ],
)
def test_a_change_must_leave_memory_for_pods(monkeypatch, pauses, *, low, before, after, skipped, is_stopped):
    def summary(*_, **__):
        """Answer as a kubelet, which measures every 10 s."""
        measured = sum(pauses) // 10 * 10
        if (free := after if measured > CHANGED_AT else before) is None:
            return None
        stamp = datetime.fromtimestamp(START + measured, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        node, pods = ({"time": stamp, "availableBytes": (free if n == low else 900) << 20} for n in ("node", "pods"))
        return {"node": {"memory": node, "systemContainers": [{"name": "pods", "memory": pods}]}}

    monkeypatch.setattr(guard, "local_kubectl", lambda *_: SimpleNamespace(read=summary))
    monkeypatch.setattr(guard, "not_ready", lambda *_: None)
    monkeypatch.setattr(guard, "issue_token", lambda _: "")
    monkeypatch.setattr(guard, "run_checks", lambda *_: [Result(Check.PODS, "a", Outcome.PASSED)])
    context = MagicMock(**{"machine.name": "a", "configuration.skipped_checks": skipped})
    check = guard.before(context, "a")
    pauses.append(CHANGED_AT)
    failure = check.failure(context)
    assert bool(failure) == is_stopped
    assert not failure or "check `memory` failed on a: only 104 MiB are left" in failure


@pytest.mark.usefixtures("pauses")
@pytest.mark.parametrize(("is_evicted", "cause"), [(True, "the node is full"), (False, "port 10250")])
def test_an_evicted_pod_is_not_blamed_on_the_kubelets_port(is_evicted, cause):
    pods = [*running("client-0"), *running("server-0")]
    eviction = {"type": "DisruptionTarget", "status": "True", "message": "The node was low on resource: memory."}

    def kubectl(verb, subject, *rest, stdin=None):
        if verb in ("exec", "logs"):
            pods[1]["status"]["conditions"] = [eviction] * is_evicted
            raise ApiError("it fails")
        return json.dumps({"items": {"nodes": [NODE], run.KINDS: pods}.get(subject, [])})

    failures = [result for result in run.Verification(kubectl, Target()).run() if result.outcome is Outcome.FAILED]
    assert [result.check for result in failures] == [Check.LOGS, Check.EXEC]
    assert all(cause in result.cause and ("low on resource" in result.detail) == is_evicted for result in failures)
