"""Tests of local stacks whose machines differ from the Pulumi state."""

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.clouds.local import local_machines
from kube_ha.local.cloud import state
from kube_ha.local.cloud.specs import Kind, parse
from kube_ha.local.cloud.state import Owner, Resource, State
from kube_ha.node.base import codes
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import DeployedEngine, resource

OLD, NEW = "0" * 64, "1" * 64
GROUP = {**resource("local:index:MachineGroup", "local-master-1"), "id": "group-1"}


def readiness(seconds: int = 60) -> dict[str, Any]:
    inputs = {
        "network": "local",
        "machines": ["master-1"],
        "templates": {"local-master-1": NEW},
        "timeoutSeconds": seconds,
    }
    return {**resource("local:index:Readiness", "local"), "id": "ready", "inputs": inputs}


@pytest.fixture(autouse=True)
def at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(local_machines, "POLL_SECONDS", 0)


def test_up_is_refused_when_machines_in_the_state_are_missing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(tmp_path))
    local_machines.require_machines_exist(DeployedEngine())
    with pytest.raises(
        RefusedError,
        match=r"no longer exist on this host: local-master-1\. .* run `kube-ha down --stack prod-aws`, then",
    ):
        local_machines.require_machines_exist(DeployedEngine(GROUP))
    spec = parse(Kind.SECRET, {"name": "s", "network": "local", "value": "v", "readers": []})
    existing = Resource(id="group-1", kind=Kind.SECRET, owner=Owner.of(GROUP["urn"]), spec=spec)
    state.save(State(resources={"group-1": existing}), tmp_path / "state.json")
    local_machines.require_machines_exist(DeployedEngine(GROUP))


class RollingCloud:
    """Fake local cloud that returns the next template and readiness of master-1 at each poll."""

    def __init__(self, *looks: tuple[str, bool], codes: tuple[str, ...] = ()) -> None:
        self.codes = codes
        self.looks: Iterator[tuple[str, bool]] = iter(looks)

    def machines(self, *, network: str) -> list[Any]:
        template, ready = next(self.looks)
        return [
            SimpleNamespace(
                machine="master-1",
                group="local-master-1",
                template=template,
                ready=ready,
                phase="addons",
                message="",
                codes=self.codes,
            )
        ]


def test_up_waits_for_machines_with_the_current_template() -> None:
    rolling: Any = RollingCloud((OLD, True), (OLD, True), (NEW, False), (NEW, True))
    local_machines.await_ready(DeployedEngine(readiness()), rolling)
    assert list(rolling.looks) == []


def test_timeout_names_the_unready_machines(monkeypatch: pytest.MonkeyPatch) -> None:
    rolling: Any = RollingCloud(*[(NEW, False)] * 1000)
    monkeypatch.setattr("time.monotonic", iter(range(0, 100_000, 10)).__next__)
    with pytest.raises(
        EngineError, match=r"0 of 1 ready; master-1: addons\. For details, run `kube-ha status --stack prod-aws`"
    ):
        local_machines.await_ready(DeployedEngine(readiness()), rolling)


def test_lost_quorum_ends_the_wait_early_and_suggests_a_restore(monkeypatch: pytest.MonkeyPatch) -> None:
    rolling: Any = RollingCloud(*[(NEW, False)] * 1000, codes=(codes.NO_QUORUM,))
    monkeypatch.setattr("time.monotonic", iter(range(0, 100_000, 10)).__next__)
    with pytest.raises(EngineError, match="restore a snapshot with `kube-ha restore --stack prod-aws`"):
        local_machines.await_ready(DeployedEngine(readiness(seconds=600)), rolling)


def test_cloud_stack_has_no_local_machines_to_wait_for() -> None:
    local_machines.await_ready(DeployedEngine(resource("aws:ec2/vpc:Vpc", "network")))
