"""A check waits for clients that are reconnecting to a new API server, and no longer than necessary."""

import json
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.node.verify import patience, probe, run
from kube_ha.node.verify.results import Check, Outcome
from kube_ha.node.verify.target import Target

NODE = {"metadata": {"name": "a"}, "spec": {}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}
START = 1.8e9


def answer(errors):
    """Return the output of a test pod."""
    return json.dumps({key: {"text": text, "code": "refused" * ("refused" in text)} for key, text in errors.items()})


def running(app):
    metadata = {"name": app, "labels": {"app": app}, "creationTimestamp": ""}
    status = {"podIP": "10.244.0.5", "conditions": [{"type": "Ready", "status": "True"}]}
    return [
        {"kind": kind, "metadata": metadata, "spec": {"clusterIP": "10.96.0.5"}, "status": status}
        for kind in ("Deployment", "Pod", "Service")
    ]


@pytest.mark.parametrize(
    ("uptime", "broken_until", "error", "expected", "seconds"),
    [
        (10, {"resolve": 110}, "no answer", {Check.DNS: Outcome.PASSED}, 110),
        (10, {"resolve": 999}, "no answer", {Check.DNS: Outcome.FAILED}, 125),
        (3600, {"resolve": 110}, "no answer", {Check.DNS: Outcome.FAILED}, 23),
        (10, {"resolve": 110, "api": 999}, "no answer", {Check.DNS: Outcome.NOT_RUN, Check.API: Outcome.FAILED}, 23),
        (10, {"resolve": 110, "api": 110}, "Connection refused", {Check.API: Outcome.PASSED}, 110),
        (3600, {"api": 110}, "Connection refused", {Check.API: Outcome.FAILED}, 23),
    ],
)
def test_only_a_young_api_server_extends_the_wait(monkeypatch, *, uptime, broken_until, error, expected, seconds):
    now = [0.0]
    clock = SimpleNamespace(monotonic=lambda: sum(now), time=lambda: START + uptime + sum(now), sleep=now.append)
    for module in (patience, run):
        monkeypatch.setattr(module, "time", clock)

    def kubectl(verb, subject, *rest, stdin=None):
        if verb == "exec":
            calls = json.loads(rest[-1]).items()
            return answer({key: error * (sum(now) < broken_until.get(call[0], 0)) for key, call in calls})
        items = {"nodes": [NODE], run.KINDS: [*running("client-0"), *running("server-0")]}
        is_metrics = subject == "--raw=/metrics/slis"
        return (
            f"process_start_time_seconds {START:e}\n" if is_metrics else json.dumps({"items": items.get(subject, [])})
        )

    results = run.Verification(kubectl, Target(skipped=[Check.LOGS, Check.POLICY])).run()
    assert {result.check: result.outcome for result in results if result.check in expected} == expected
    assert sum(now) == pytest.approx(seconds, abs=3)


@pytest.mark.parametrize(
    ("message", "repeats", "seconds"),
    [
        ("Failed to create pod sandbox: open /etc/missing.conf: no such file or directory", True, 12),
        ("rpc error: code = Unknown desc = failed to create shim task: OCI runtime create failed", True, 12),
        ("Failed to create pod sandbox: open /etc/resolv.conf: no such file or directory", False, 45),
        ('rpc error: code = Unknown desc = failed to setup network for sandbox "1f": plugin type="calico"', True, 45),
        ("rpc error: code = DeadlineExceeded desc = context deadline exceeded", True, 45),
        ('failed to get sandbox image "registry.k8s.io/pause:3.10": failed to pull', True, 45),
    ],
)
def test_only_a_repeated_permanent_failure_ends_the_wait_for_pods_early(monkeypatch, message, repeats, seconds):
    now = [0.0]
    monkeypatch.setattr(patience, "time", SimpleNamespace(monotonic=lambda: sum(now), sleep=now.append))
    apps, spec = ("client-0", "server-0"), {"nodeName": "a", "containers": [{}]}
    pods = [{**item, "spec": spec, "status": {}} for app in apps for item in running(app)]

    def kubectl(verb, subject, *rest, stdin=None):
        event = {"kind": "Event", "type": "Warning", "reason": "FailedCreatePodSandBox", "message": message}
        last = repeats * int(sum(now) // 12 * 12)
        event |= {"firstTimestamp": "2027-01-01T00:00:00Z", "lastTimestamp": f"2027-01-01T00:00:{last:02}Z"}
        events = [{**event, "involvedObject": {"kind": "Pod", "name": f"{app}-1f"}} for app in apps]
        return json.dumps({"items": {"nodes": [NODE], run.KINDS: pods, "events": events}.get(subject, [])})

    (failure,) = (result for result in run.Verification(kubectl, Target()).run() if result.outcome is Outcome.FAILED)
    assert message in failure.detail
    assert sum(now) == pytest.approx(seconds, abs=3)


@pytest.mark.parametrize(
    ("error", "code"),
    [(ConnectionRefusedError(), "refused"), (probe.NotApplicableError(), "not-applicable"), (TimeoutError(), "")],
)
def test_a_pod_reports_the_code_of_its_error(error, code):
    assert probe.code_of(probe.attempt(Mock(side_effect=error), -1)) == code
