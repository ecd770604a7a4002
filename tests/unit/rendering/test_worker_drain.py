"""A worker's pods leave before its machine ends, and nothing else on the node is touched."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.node.kubernetes import worker_drain
from kube_ha.node.kubernetes.worker_drain import ApiError, cordon, drain, uncordon


def pod(name: str, *, owner: str = "ReplicaSet", phase: str = "Running") -> dict[str, Any]:
    return {
        "metadata": {"name": name, "namespace": "shop", "ownerReferences": [{"kind": owner}]},
        "status": {"phase": phase},
    }


class Api:
    """A cluster whose pods end as soon as they are evicted; a budget refuses the first attempts."""

    def __init__(self, *pods: dict[str, Any], refusals: int = 0) -> None:
        self.pods = {one["metadata"]["name"]: one for one in pods}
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
            raise ApiError(429, "Cannot evict pod as it would violate the pod's disruption budget.")
        return self.pods.pop(name)


@pytest.fixture(autouse=True)
def _at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_drain, "PAUSE_SECONDS", 0)


def test_all_pods_leave_but_those_that_belong_to_the_node(tmp_path: Path) -> None:
    stay = [pod("proxy", owner="DaemonSet"), pod("static", owner="Node"), pod("job", phase="Succeeded")]
    api = Api(pod("web"), pod("db", owner="StatefulSet"), *stay)
    assert drain(api, "worker-1", 5, tmp_path / "mark")
    assert set(api.pods) == {"proxy", "static", "job"}


def test_a_disruption_budget_is_waited_for_and_said_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert drain(Api(pod("web"), refusals=3), "worker-1", 5, tmp_path / "mark")
    assert capsys.readouterr().out.count("shop/web stays: Cannot evict pod") == 1


def test_an_end_that_cannot_wait_is_not_waited_for(tmp_path: Path) -> None:
    assert not drain(Api(pod("web"), refusals=10**9), "worker-1", 0.05, tmp_path / "mark")


class Attached(Api):
    """A cluster that detaches a volume after it was asked for some time."""

    def __init__(self, answers: int) -> None:
        super().__init__(pod("db"))
        self.answers = answers

    def __call__(self, method: str, path: str, body: Any) -> Any:
        if method == "GET" and path.endswith("/worker-1") and not self.pods:
            self.answers -= 1
        self.node["status"] = {"volumesAttached": [{"name": "vol-1"}] if self.answers > 0 else []}
        return super().__call__(method, path, body)


def test_volumes_are_detached_before_their_machine_ends_since_nobody_else_gets_them_then(tmp_path: Path) -> None:
    api = Attached(answers=10)
    assert drain(api, "worker-1", 5, tmp_path / "mark")
    assert (api.pods, api.answers) == ({}, 0)


def test_a_volume_that_stays_is_not_waited_for_for_ever(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_drain, "DETACH_SECONDS", 0.05)
    assert drain(Attached(answers=10**9), "worker-1", 60, tmp_path / "mark")


def test_a_node_that_was_deleted_has_nothing_to_wait_for(tmp_path: Path) -> None:
    def gone(method: str, path: str, body: Any) -> Any:
        raise ApiError(404, 'nodes "worker-1" not found')

    assert drain(gone, "worker-1", 0.5, tmp_path / "mark")


def test_after_a_reboot_a_node_takes_pods_again_unless_an_administrator_cordoned_it(tmp_path: Path) -> None:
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
    api, asked = Api(), []
    api.node["status"] = {"conditions": [{"type": "Ready", "status": ready}]}
    answer = SimpleNamespace(returncode=254 if error else 0, stderr=error)
    monkeypatch.setattr(worker_drain.subprocess, "run", lambda command, **_: asked.extend(command) or answer)
    monkeypatch.setattr(worker_drain, "metadata", lambda _: '{"instanceId": "i-1", "region": "eu-west-1"}')
    assert worker_drain.enter_service(api, "worker-1", "workers") is done
    assert (worker_drain.READY_HOOK in asked) is (ready == "True")


def test_a_hook_that_begins_after_the_node_is_ready_is_completed_too(monkeypatch, tmp_path) -> None:
    clock, told = SimpleNamespace(now=0.0), []

    def wait(seconds: float) -> bool:
        clock.now += seconds
        return clock.now > 600

    for name, value in {
        "time": SimpleNamespace(monotonic=lambda: clock.now),
        "threading": SimpleNamespace(Event=lambda: SimpleNamespace(wait=wait)),
        "signal": SimpleNamespace(signal=lambda *_: None, SIGTERM=None),
        "Api": lambda _: Api(),
        "CORDONED": tmp_path / "cordoned",
        "CERTIFICATE": tmp_path / "certificate",
        "taken": lambda: False,
        "enter_service": lambda *_: told.append(clock.now) or True,
    }.items():
        monkeypatch.setattr(worker_drain, name, value)
    worker_drain.main("api", "workers")
    assert told == [5, 65]


def test_the_group_is_told_until_it_takes_it_since_it_may_not_wait_yet(monkeypatch: pytest.MonkeyPatch) -> None:
    run = Mock(side_effect=[SimpleNamespace(returncode=code) for code in (255, 255, 0)])

    monkeypatch.setattr("kube_ha.node.kubernetes.worker_drain.subprocess.run", run)
    monkeypatch.setattr(worker_drain, "metadata", lambda _: '{"instanceId": "i-1", "region": "eu-west-1"}')
    worker_drain.let_go("small-aws-workers-general")
    assert run.call_count == 3
    (command,) = run.mock_calls[0].args
    words = dict(zip(command[5::2], command[6::2], strict=True))
    assert words == {
        "--auto-scaling-group-name": "small-aws-workers-general",
        "--lifecycle-hook-name": "small-aws-workers-general",
        "--instance-id": "i-1",
        "--lifecycle-action-result": "CONTINUE",
    }
