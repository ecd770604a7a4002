"""A member handles a restore order first, and avoids quorum queries that would only time out."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock, call

import pytest

from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd import health
from kube_ha.node.etcd import member as module
from kube_ha.node.etcd.member import Etcd
from kube_ha.node.etcd.membership import Action, decide
from kube_ha.node.etcd.record import RestoreOrder, Static
from tests.support.agent.fixtures import ME, OTHER, idle_member
from tests.support.membership.model import Etcd as WorldEtcd
from tests.support.membership.model import World
from tests.unit.node.etcd.test_model import formed

ORDER = RestoreOrder(
    generation=2, token="t", members={ME.name: "https://x:2380", OTHER.name: "https://y:2380"}, snapshot="s", sha256="0"  # noqa: S106
)  # fmt: skip


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Record the generation of each quorum query."""
    generations: list[int] = []
    quorum = WorldEtcd.quorum

    def counted(self: WorldEtcd, static: Static) -> Any:
        generations.append(static.generation)
        return quorum(self, static)

    monkeypatch.setattr(WorldEtcd, "quorum", counted)
    return generations


@pytest.fixture
def world() -> World:
    """Return three members, one of them dead, with a pending restore order."""
    model = formed()
    model.kill("m2")
    model.order_restore(2, ())
    return model


def test_restore_order_is_checked_before_etcd_health(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    context, steps = idle_member(tmp_path), Mock()
    context.paths.etcd_volume.mkdir(parents=True)
    context.cloud.put("clusters/u1/restore.json", ORDER.encode())

    steps.observe.side_effect = NotYetError("1 of 2 members have the snapshot")
    steps.answers.return_value = False
    monkeypatch.setattr(module, "joining", lambda *_: steps)
    monkeypatch.setattr(health, "responds_ok", steps.answers)
    assert Etcd().tick(context) == "1 of 2 members have the snapshot"
    assert steps.mock_calls[0] == call.observe()


def test_first_two_members_restore_without_a_quorum_query(world: World, asked: list[int]) -> None:
    for name in ("m0", "m1"):
        situation = world.joining(name).observe()
        assert decide(situation).action is Action.RESTORE
        assert world.settle(name) == "RESTORE"
    assert asked == [], "the old quorum is irrelevant, and the new one cannot exist yet"


def test_late_member_queries_only_the_new_generation(world: World, asked: list[int]) -> None:
    for name in ("m0", "m1"):
        world.settle(name)
    situation = world.joining("m2").observe()
    assert asked == [2]
    assert situation.ordered_quorum is not None


def test_quorum_is_queried_once_after_the_restore(world: World, asked: list[int]) -> None:
    for name in world.urls:
        world.settle(name)
    asked.clear()
    assert world.joining("m1").observe().quorum is not None
    assert asked == [2]
