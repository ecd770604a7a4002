"""Draining a worker before its machine is terminated."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.workers import worker_drain
from kube_ha.node.workers.worker_drain import cordon, drain, uncordon


def pod(name: str, *, owner: str = "ReplicaSet", phase: str = "Running") -> dict[str, Any]:
    return {
        "metadata": {"name": name, "namespace": "shop", "ownerReferences": [{"kind": owner}]},
        "status": {"phase": phase},
    }


class Api:
    """A fake Kubernetes API. Evicted pods disappear at once, but a disruption budget refuses the first attempts."""

    def __init__(self, *pods: dict[str, Any], refusals: int = 0) -> None:
        self.pods = {item["metadata"]["name"]: item for item in pods}
        self.node: dict[str, Any] = {"spec": {}}
        self.refusals = refusals

    def __call__(self, method: str, path: str, body: Any) -> Any:
        if path == "/api/v1/nodes/worker-1":
            self.node["spec"] |= body["spec"] if method == "PATCH" else {}
            return self.node
        if method == "GET":
            assert path == "/api/v1/pods?fieldSelector=spec.nodeName=worker-1"
            return {"items": list(self.pods.values())}
        assert self.node["spec"]["unschedulable"], "evicted pods would come back"
        name = path.split("/")[-2]
        assert (method, path, body["metadata"]["name"]) == (
            "POST", f"/api/v1/namespaces/shop/pods/{name}/eviction", name
        )  # fmt: skip
        if self.refusals:
            self.refusals -= 1
            raise ApiError("Cannot evict pod as it would violate the pod's disruption budget.", status=429)
        return self.pods.pop(name)


@pytest.fixture(autouse=True)
def _at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_drain, "PAUSE_SECONDS", 0)


def test_drain_evicts_all_but_daemonset_static_and_finished_pods(tmp_path: Path) -> None:
    stay = [pod("proxy", owner="DaemonSet"), pod("static", owner="Node"), pod("job", phase="Succeeded")]
    api = Api(pod("web"), pod("db", owner="StatefulSet"), *stay)
    assert drain(api, "worker-1", 5, tmp_path / "mark")
    assert set(api.pods) == {"proxy", "static", "job"}


def test_drain_waits_for_a_disruption_budget_and_logs_it_once(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert drain(Api(pod("web"), refusals=3), "worker-1", 5, tmp_path / "mark")
    assert capsys.readouterr().out.count("shop/web stays: Cannot evict pod") == 1


def test_drain_gives_up_at_its_timeout(tmp_path: Path) -> None:
    assert not drain(Api(pod("web"), refusals=10**9), "worker-1", 0.05, tmp_path / "mark")


class ApiWithVolume(Api):
    """A fake Kubernetes API that reports a volume as attached for the first `answers` polls."""

    def __init__(self, answers: int) -> None:
        super().__init__(pod("db"))
        self.answers = answers

    def __call__(self, method: str, path: str, body: Any) -> Any:
        if method == "GET" and path.endswith("/worker-1") and not self.pods:
            self.answers -= 1
        self.node["status"] = {"volumesAttached": [{"name": "vol-1"}] if self.answers > 0 else []}
        return super().__call__(method, path, body)


def test_drain_waits_for_volumes_to_detach(tmp_path: Path) -> None:
    api = ApiWithVolume(answers=10)
    assert drain(api, "worker-1", 5, tmp_path / "mark")
    assert (api.pods, api.answers) == ({}, 0)


def test_waiting_for_a_volume_to_detach_times_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_drain, "DETACH_SECONDS", 0.05)
    assert drain(ApiWithVolume(answers=10**9), "worker-1", 60, tmp_path / "mark")


def test_drain_of_a_deleted_node_succeeds(tmp_path: Path) -> None:
    def gone(method: str, path: str, body: Any) -> Any:
        raise ApiError('nodes "worker-1" not found', status=404)

    assert drain(gone, "worker-1", 0.5, tmp_path / "mark")


def test_node_is_uncordoned_after_a_reboot_unless_an_admin_cordoned_it(tmp_path: Path) -> None:
    api, mark = Api(), tmp_path / "mark"
    cordon(api, "worker-1", mark)
    assert mark.exists()
    uncordon(api, "worker-1", mark)
    assert not api.node["spec"]["unschedulable"]
    api.node["spec"]["unschedulable"] = True
    cordon(api, "worker-1", mark)
    assert not mark.exists()


@pytest.mark.parametrize(
    ("ready", "error", "done"),
    [
        ("False", "", False),
        ("True", "", True),
        ("True", "An error occurred (Throttling)", False),
        ("True", "An error occurred (ValidationError): No active Lifecycle Action found", True),
    ],
)
def test_a_machine_enters_service_when_its_node_is_ready(monkeypatch, *, ready, error, done) -> None:
    api, arguments = Api(), []
    api.node["status"] = {"conditions": [{"type": "Ready", "status": ready}]}
    result = SimpleNamespace(returncode=254 if error else 0, stderr=error)
    monkeypatch.setattr(worker_drain.subprocess, "run", lambda command, **_: arguments.extend(command) or result)
    monkeypatch.setattr(worker_drain, "metadata", lambda _: '{"instanceId": "i-1", "region": "eu-west-1"}')
    assert worker_drain.enter_service(api, "worker-1", "workers") is done
    assert (worker_drain.READY_HOOK in arguments) is (ready == "True")


def test_a_machine_without_its_pod_route_does_not_enter_service(monkeypatch) -> None:
    api, run = Api(), Mock(return_value=SimpleNamespace(returncode=0))
    api.node["status"] = {"conditions": [{"type": kind, "status": "True"} for kind in ("Ready", "NetworkUnavailable")]}
    monkeypatch.setattr(worker_drain.subprocess, "run", run)
    monkeypatch.setattr(worker_drain, "metadata", lambda _: '{"instanceId": "i-1", "region": "eu-west-1"}')
    assert not worker_drain.enter_service(api, "worker-1", "workers")
    run.assert_not_called()


def test_lifecycle_hook_that_starts_after_the_node_is_ready_is_completed(monkeypatch, tmp_path) -> None:
    clock, call_times = SimpleNamespace(now=0.0), []

    def wait(seconds: float) -> bool:
        clock.now += seconds
        return clock.now > 600

    for name, value in {
        "time": SimpleNamespace(monotonic=lambda: clock.now),
        "threading": SimpleNamespace(Event=lambda: SimpleNamespace(wait=wait)),
        "signal": SimpleNamespace(signal=lambda *_: None, SIGTERM=None),
        "NodeClient": lambda _: Api(),
        "CORDONED": tmp_path / "cordoned",
        "CERTIFICATE": tmp_path / "certificate",
        "taken": lambda: False,
        "enter_service": lambda *_: call_times.append(clock.now) or True,
    }.items():
        monkeypatch.setattr(worker_drain, name, value)
    worker_drain.main("api", "workers")
    assert call_times == [5, 65]


def test_completing_the_lifecycle_action_is_retried_until_it_succeeds(monkeypatch: pytest.MonkeyPatch) -> None:
    run = Mock(side_effect=[SimpleNamespace(returncode=code) for code in (255, 255, 0)])

    monkeypatch.setattr("kube_ha.node.workers.worker_drain.subprocess.run", run)
    monkeypatch.setattr(worker_drain, "metadata", lambda _: '{"instanceId": "i-1", "region": "eu-west-1"}')
    worker_drain.let_go("small-aws-workers-general")
    assert run.call_count == 3
    (command,) = run.mock_calls[0].args
    flags = dict(zip(command[5::2], command[6::2], strict=True))
    assert flags == {
        "--auto-scaling-group-name": "small-aws-workers-general",
        "--lifecycle-hook-name": "small-aws-workers-general",
        "--instance-id": "i-1",
        "--lifecycle-action-result": "CONTINUE",
    }
