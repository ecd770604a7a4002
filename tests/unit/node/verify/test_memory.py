"""A change that uses up a control plane node's memory is stopped, and an eviction is not blamed on the network."""

import json
import os
from datetime import UTC, datetime
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from kube_ha.node.base import files
from kube_ha.node.base.step import Paths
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


def reading(free, cache=150):
    """Return the statistics of 2 GiB of memory, from figures in MiB."""
    used = 2048 - free
    return {"availableBytes": free << 20, "workingSetBytes": used << 20, "rssBytes": (used - cache) << 20}


@pytest.fixture
def change(monkeypatch, pauses, tmp_path):
    """Return a function that guards a change of the node's or the pods' readings, and returns the failure."""
    readings = {}

    def summary(*_, **__):
        """Answer as a kubelet, which measures every 10 s."""
        measured = sum(pauses) // 10 * 10
        if (now := readings["after" if measured > CHANGED_AT else "before"]) is None:
            return None
        stamp = datetime.fromtimestamp(START + measured, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        node, pods = ({"time": stamp, **(now if n == readings["low"] else reading(900))} for n in ("node", "pods"))
        return {"node": {"memory": node, "systemContainers": [{"name": "pods", "memory": pods}]}}

    monkeypatch.setattr(guard, "local_kubectl", lambda *_: SimpleNamespace(read=summary))
    monkeypatch.setattr(guard, "not_ready", lambda *_: None)
    monkeypatch.setattr(guard, "issue_token", lambda _: "")
    monkeypatch.setattr(guard, "run_checks", lambda *_: [Result(Check.PODS, "a", Outcome.PASSED)])
    files.write(tmp_path / guard.KUBECONFIG, b"")
    context = MagicMock(paths=Paths(tmp_path), **{"machine.name": "a"})

    def change(low, before, after, skipped=()):
        readings.update(low=low, before=before, after=after)
        context.configuration.skipped_checks = skipped
        check = guard.before(context, "a")
        pauses.append(CHANGED_AT)
        return check.failure(context)

    return change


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
def test_a_change_must_leave_memory_for_pods(change, *, low, before, after, skipped, is_stopped):
    failure = change(low, reading(before), after and reading(after), skipped)
    assert bool(failure) == is_stopped
    assert not failure or "check `memory` failed on a: only 104 MiB are left" in failure


@pytest.mark.parametrize(
    ("low", "database", "cache", "left"),
    [("node", 1024, 1300, None), ("node", 8, 1300, 119), ("node", 1024, 40, 151), ("pods", 1024, 1300, 111)],
    ids=["etcd's cache", "the cache of other files", "programs", "etcd is no pod"],
)
def test_only_the_cache_of_etcds_database_counts_as_free(change, tmp_path, *, low, database, cache, left):
    file = Paths(tmp_path).etcd_volume / "data-1/member/snap/db"
    file.parent.mkdir(parents=True)
    file.touch()
    os.truncate(file, database << 20)
    failure = change(low, reading(700), reading(111, cache))
    assert f"only {left} MiB are left" in failure if left else failure is None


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
