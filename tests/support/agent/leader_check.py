"""Recorded answers and a fake clock for the check of etcd's leader."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest

from kube_ha.node.agent.etcd import leader_check
from kube_ha.node.agent.etcd.leader_check import LeaderStatus, MemberCheck, Watch

LED, NO_LEADER, NONE = LeaderStatus.LED, LeaderStatus.NO_LEADER, LeaderStatus.NONE


class Asked(MemberCheck):
    """A member that says what it is told to."""

    def __init__(self, *answers: LeaderStatus) -> None:
        self.answers = list(answers)
        self.asked = 0

    def ask(self) -> LeaderStatus:
        self.asked += 1
        return self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Callable[[float], None]:
    def set_to(now: float) -> None:
        monkeypatch.setattr(leader_check, "time", SimpleNamespace(monotonic=lambda: now))

    set_to(0)
    return set_to


def states(watch: Watch, clock: Callable[[float], None], *times: float) -> list[str]:
    """What balancers hear after a round at each time."""
    said = []
    for now in times:
        clock(now)
        watch.once()
        said.append(watch.state().decode().strip())
    return said
