"""A member turns to what is ordered before anything that takes time without a quorum, and asks nobody in vain."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock, call

import pytest

from kube_ha.node.agent.etcd import member as module
from kube_ha.node.agent.etcd.member import Etcd
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.membership import Action, decide
from kube_ha.node.etcd.record import RestoreOrder, Static
from tests.support.agent.fixtures import ME, OTHER, idle_member
from tests.support.membership.world import Etcd as WorldEtcd
from tests.support.membership.world import World
from tests.unit.membership.test_world import formed

ORDER = RestoreOrder(
    generation=2, token="t", members={ME.name: "https://x:2380", OTHER.name: "https://y:2380"}, snapshot="s", sha256="0"  # noqa: S106
)  # fmt: skip


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Generations of which a quorum was asked for."""
    found: list[int] = []
    quorum = WorldEtcd.quorum

    def counted(self: WorldEtcd, static: Static) -> Any:
        found.append(static.generation)
        return quorum(self, static)

    monkeypatch.setattr(WorldEtcd, "quorum", counted)
    return found


@pytest.fixture
def world() -> World:
    """Three members of whom one is dead, and an order."""
    made = formed()
    made.kill("m2")
    made.order_restore(2, ())
    return made


def test_an_order_is_looked_at_before_etcd_is_asked_how_it_is(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    context, steps = idle_member(tmp_path), Mock()
    context.paths.etcd_volume.mkdir(parents=True)
    context.cloud.put("clusters/u1/restore.json", ORDER.encode())

    steps.observe.side_effect = NotYetError("1 of 2 members have the snapshot")
    steps.answers.return_value = False
    monkeypatch.setattr(module, "joining", lambda *_: steps)
    monkeypatch.setattr(module, "responds_ok", steps.answers)
    assert Etcd().tick(context) == "1 of 2 members have the snapshot"
    assert steps.mock_calls[0] == call.observe()


def test_the_first_and_the_second_member_ask_for_no_quorum(world: World, asked: list[int]) -> None:
    for name in ("m0", "m1"):
        now = world.joining(name).observe()
        assert decide(now).action is Action.RESTORE
        assert world.settle(name) == "RESTORE"
    assert asked == [], "of the old generation it does not matter, and of the new one there can be none"


def test_one_that_comes_late_asks_the_generation_that_went_on(world: World, asked: list[int]) -> None:
    for name in ("m0", "m1"):
        world.settle(name)
    now = world.joining("m2").observe()
    assert asked == [2]
    assert now.ordered_quorum is not None


def test_when_the_order_is_carried_out_a_quorum_is_asked_for_once(world: World, asked: list[int]) -> None:
    for name in world.urls:
        world.settle(name)
    asked.clear()
    assert world.joining("m1").observe().quorum is not None
    assert asked == [2]
