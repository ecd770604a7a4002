"""Tests that CA rotation takes one step at a time, and that `kube-ha up` cannot skip a step."""

import builtins
import json
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.base import configuration
from kube_ha.cli.keys import key_generations, pod_trust, rotation
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError

STACK = {"cloud": "local", "scenario": "production"}
NAMES = ("master-1", "master-2", "master-3")


@dataclass
class FakeEngine:
    """Fake engine and object store: the configuration, the deployed settings, and each machine's settings."""

    stack: str = "s"
    cloud: str = "local"
    old_workers: tuple[str, ...] = ()
    env: dict[str, str] = field(default_factory=dict)
    cluster: str = "shop"
    config: dict[str, Any] = field(default_factory=dict)
    declaration: dict[str, Any] = field(default_factory=dict)
    machines: dict[str, Any] = field(default_factory=dict)
    events: builtins.list[str] = field(default_factory=list)
    """Calls of `up` ("up") and waits for the CA bundle of pods ("settled"), in order."""

    def __post_init__(self) -> None:
        self.up()

    def up(self) -> int:
        self.events.append("up")
        self.declaration = dict(self.config)
        self.machines = dict.fromkeys(NAMES, self.declaration)
        return 0

    def resources(self) -> builtins.list[dict[str, Any]]:
        machines = [{"name": name, "zone": "z"} for name in NAMES]
        plane = {
            "cloud": self.cloud,
            "controlPlane": "self-managed",
            "masters": machines,
            "members": machines,
            "authorities": self.declaration,
        }
        return [{"type": "pulumi:pulumi:Stack", "inputs": {}}, {"type": "kube-ha:local:ControlPlane", "inputs": plane}]

    def read(self, *arguments: str) -> str:
        match arguments:
            case ["config", "rm", key_generations.CERTIFICATE_AUTHORITIES.config_key, *_]:
                self.config = {}
            case ["config", "set", "--path", path, value, *_] if (
                path == f"{key_generations.CERTIFICATE_AUTHORITIES.config_key}.signing"
            ):
                self.config["signing"] = int(value)
            case ["config", "set", "--path", path, value, *_]:
                trusted = self.config.setdefault("trusted", [])
                assert path == f"{key_generations.CERTIFICATE_AUTHORITIES.config_key}.trusted[{len(trusted)}]"
                trusted.append(int(value))
            case _:
                raise AssertionError(arguments)
        return ""

    def namespace(self) -> dict[str, str]:
        return {**STACK, **({"authorities": json.dumps(self.config)} if self.config else {})}

    def list(self, prefix: str) -> builtins.list[Any]:
        assert prefix == Keys("u").presence("").removesuffix(".json")
        return [SimpleNamespace(key=name) for name in self.machines]

    def get(self, key: str) -> tuple[bytes, str]:
        return json.dumps({"machine": key, "authorities": self.machines[key]}).encode(), "etag"


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> FakeEngine:
    fake = FakeEngine()
    store: Any = fake
    monkeypatch.setattr(rotation, "open_storage", lambda _: ClusterStorage("u", store))
    monkeypatch.setattr(configuration, "read_namespace", lambda engine, _: engine.namespace())
    monkeypatch.setattr(rotation, "up", lambda engine: engine.up())
    monkeypatch.setattr(pod_trust, "wait_for_ca_bundle", lambda engine: engine.events.append("settled"))
    monkeypatch.setattr(pod_trust, "workers_with_old_bundle", lambda engine, **_: engine.old_workers)
    return fake


def rotate(engine: Any) -> int:
    return rotation.rotate(engine, rotation.CaRotation(), yes=True)


def test_three_steps_reach_the_next_generation(engine: FakeEngine, capsys: pytest.CaptureFixture[str]) -> None:
    steps = []
    for _ in range(3):
        assert rotate(engine) == 0
        steps.append(engine.config)
    assert steps == [
        {"signing": 1, "trusted": [1, 2]},
        {"signing": 2, "trusted": [1, 2]},
        {"signing": 2, "trusted": [2]},
    ]
    stderr = capsys.readouterr().err
    assert (
        stderr.index("starts to trust new CAs (generation 2)")
        < stderr.index("(generation 2) start to sign")
        < stderr.index("no longer trusted")
    )


def test_step_waits_for_the_ca_bundle_before_and_after_up(engine: FakeEngine) -> None:
    engine.events.clear()
    rotate(engine)
    assert engine.events == ["settled", "up", "settled"]


@pytest.mark.parametrize(("steps", "reason"), [(1, "do not trust the new CAs"), (2, "certificates from the old CAs")])
def test_a_step_that_would_cut_off_workers_is_refused_unless_forced(engine, capsys, steps, reason):
    for _ in range(steps):
        rotate(engine)
    engine.old_workers, before = ["worker-1", "worker-2"], engine.config
    with pytest.raises(RefusedError, match=rf"2 worker\(s\).*{reason}: worker-1, worker-2\. Replace .* add --now"):
        rotate(engine)
    assert engine.config == before
    assert rotation.rotate(engine, rotation.CaRotation(at_once=True), yes=True) == 0
    assert engine.config != before
    assert engine.env == {"KUBE_HA_ROTATE_NOW": "yes"}
    assert "worker-1, worker-2" in capsys.readouterr().err


def test_the_first_step_needs_no_new_workers(engine):
    engine.old_workers = ["worker-1"]
    assert rotate(engine) == 0


@pytest.mark.parametrize(("cloud", "expected"), [("aws", [True]), ("local", [False]), ("hosts", [])])
def test_only_workers_that_the_update_does_not_reach_are_checked(engine, monkeypatch, cloud, expected):
    asked = []
    monkeypatch.setattr(pod_trust, "workers_with_old_bundle", lambda _, with_groups: asked.append(with_groups))
    engine.cloud = cloud
    for _ in range(2):
        rotate(engine)
    assert asked == expected


def test_next_step_is_refused_until_every_machine_has_the_current_one(engine: FakeEngine) -> None:
    rotate(engine)
    engine.machines["master-2"] = {}
    with pytest.raises(
        RefusedError,
        match=r"step \(signing with generation 1, trusting generations \[1, 2\]\) has not reached master-2 yet",
    ):
        rotate(engine)
    del engine.machines["master-2"]
    with pytest.raises(RefusedError, match="has not reached master-2 yet"):
        rotate(engine)
    assert engine.config == {"signing": 1, "trusted": [1, 2]}


def test_next_step_is_refused_until_the_current_one_is_deployed(engine: FakeEngine) -> None:
    engine.config = {"signing": 1, "trusted": [1, 2]}
    with pytest.raises(
        RefusedError,
        match=r"asks for signing with generation 1, trusting generations \[1, 2\]\."
        r" The deployed stack is signing with generation 1, trusting",
    ):
        rotate(engine)


def test_rotation_without_a_terminal_or_yes_changes_nothing(engine: Any) -> None:
    with pytest.raises(RefusedError, match=r"confirmation requires a terminal\. .* add --yes"):
        rotation.rotate(engine, rotation.CaRotation(), yes=False)
    assert engine.config == {}


def test_step_waits_for_the_last_machine(engine: FakeEngine, monkeypatch: pytest.MonkeyPatch) -> None:
    def update_last_machine(_: float) -> None:
        engine.machines["master-3"] = engine.declaration

    def up(engine: Any) -> int:
        engine.up()
        engine.machines["master-3"] = {}
        return 0

    monkeypatch.setattr(rotation, "up", up)
    monkeypatch.setattr("time.sleep", update_last_machine)
    assert rotate(engine) == 0
    assert engine.machines["master-3"] == {"signing": 1, "trusted": [1, 2]}


@pytest.mark.parametrize(
    "jump", [{"signing": 2, "trusted": [1, 2]}, {"signing": 2, "trusted": [2]}, {"signing": 7, "trusted": [7]}]
)
def test_up_refuses_to_skip_a_step(engine: Any, jump: dict[str, Any]) -> None:
    engine.config = jump
    with pytest.raises(
        RefusedError,
        match=r"would not trust each other\. .* next step is"
        r" signing with generation 1, trusting generations \[1, 2\]\.",
    ):
        key_generations.validate_rotation_step(engine)


def test_up_may_take_one_step_forward_or_back(engine: Any) -> None:
    for config in ({}, {"signing": 1, "trusted": [1, 2]}):
        engine.config = config
        key_generations.validate_rotation_step(engine)
    engine.up()
    engine.config = {}
    key_generations.validate_rotation_step(engine)


def test_new_stack_may_start_with_any_generation(engine: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    engine.config = {"signing": 2, "trusted": [2]}
    monkeypatch.setattr(engine, "resources", list)
    key_generations.validate_rotation_step(engine)


def test_for_a_component_the_step_is_checked_and_its_argument_is_printed(engine, monkeypatch, capsys):
    rotate(engine)
    monkeypatch.setattr(rotation, "ComponentEngine", FakeEngine)
    engine.old_workers = ["worker-1"]
    with pytest.raises(RefusedError, match="worker-1"):
        rotate(engine)
    assert rotation.rotate(engine, rotation.CaRotation(at_once=True), yes=False) == 0
    printed = capsys.readouterr().err
    assert 'set authorities={"signing": 2, "trusted": [1, 2]} on the component shop' in printed
    assert "`KUBE_HA_ROTATE_NOW=yes pulumi up --stack s`" in printed
    assert engine.config["signing"] == 1
