"""The cluster's lock: one holder at a time, whatever the clocks say."""

import pytest

from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.etcd.lock import ClusterLock, LockedError, LockLostError
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.processes import eventually


@pytest.fixture
def store() -> MemoryCloud:
    return MemoryCloud()


def lock(store: MemoryCloud, holder: str) -> ClusterLock:
    """One whose clock stands still."""
    return ClusterLock(store, "lock", holder, lambda: 0.0)


class Contender(ClusterLock):
    """Machine b, with a clock that the test moves."""

    def __init__(self, store: MemoryCloud) -> None:
        self.now = 0.0
        super().__init__(store, "lock", "b", lambda: self.now)

    def waits(self, seconds: float) -> None:
        """It is refused, and so much time goes by."""
        with pytest.raises(LockedError):
            self.acquire("membership", 60)
        self.now += seconds


@pytest.fixture
def first(store: MemoryCloud) -> ClusterLock:
    """Machine a, which holds it for 60 s."""
    made = lock(store, "a")
    made.acquire("membership", 60)
    return made


@pytest.fixture
def second(store: MemoryCloud) -> Contender:
    return Contender(store)


def test_a_second_machine_learns_who_holds_it_and_why(first: ClusterLock, second: Contender) -> None:
    with pytest.raises(LockedError, match="a holds the cluster's lock: membership"):
        second.acquire("membership", 60)


def test_a_released_lock_is_free_at_once(store: MemoryCloud) -> None:
    first = lock(store, "a")
    with first.hold("membership", 60):
        pass
    lock(store, "b").acquire("membership", 60)


def test_clocks_that_differ_by_a_year_change_nothing(first: ClusterLock, second: Contender) -> None:
    second.now = 365 * 86400
    second.waits(0)


def test_a_silent_holder_is_overtaken_and_stops(first: ClusterLock, second: Contender) -> None:
    for _ in range(2):
        second.waits(59)
    second.acquire("membership", 60)
    with pytest.raises(LockLostError):
        first.confirm()


def test_a_holder_that_confirms_is_not_overtaken(first: ClusterLock, second: Contender) -> None:
    for _ in range(3):
        second.waits(59)
        first.confirm()


def test_the_next_incarnation_holds_what_the_one_before_held(store: MemoryCloud) -> None:
    lock(store, "a").acquire("replacement", 600)
    with lock(store, "a").hold("membership", 60):
        pass
    held, _ = lock(store, "b").read()
    assert held is not None
    assert (held.holder, held.purpose, held.seconds) == ("a", "replacement", 600)


def test_releasing_what_was_overtaken_does_not_free_it(first: ClusterLock, second: Contender) -> None:
    second.waits(61)
    second.acquire("membership", 60)
    first.release()
    second.confirm()


def test_what_the_incarnation_before_died_with_keeps_nobody_waiting(store: MemoryCloud) -> None:
    dead = lock(store, "a")
    dead.acquire("repair", 180)
    lock(store, "a").release_stale("replacement")
    lock(store, "b").acquire("membership", 60)
    with pytest.raises(LockLostError):
        dead.confirm()


def test_a_replacement_is_kept_for_the_incarnation_that_it_is_for(store: MemoryCloud) -> None:
    lock(store, "a").acquire("replacement", 600)
    lock(store, "a").release_stale("replacement")
    with pytest.raises(LockedError):
        lock(store, "b").acquire("membership", 60)


def test_neither_ones_own_nor_anothers_lock_is_forgotten(store: MemoryCloud) -> None:
    own = lock(store, "a")
    own.acquire("repair", 180)
    lock(store, "b").release_stale("replacement")
    own.release_stale("replacement")
    own.confirm()


def left_behind(store: MemoryCloud) -> ClusterLock:
    """The lock of a machine whose store fell silent before it could free it."""
    own = lock(store, "a")
    with pytest.raises(CloudError), own.hold("repair", 180):
        store.down = True
    store.down = False
    assert own.left_behind
    return own


def test_what_could_not_be_freed_is_freed_when_the_store_answers(store: MemoryCloud) -> None:
    own = left_behind(store)
    own.release_stale("replacement")
    assert not own.left_behind
    lock(store, "b").acquire("membership", 60)


def test_what_could_not_be_freed_does_not_keep_what_comes_after_it(store: MemoryCloud) -> None:
    own = left_behind(store)
    with own.hold("membership", 60), pytest.raises(LockedError, match="membership"):
        lock(store, "b").acquire("membership", 60)
    lock(store, "b").acquire("membership", 60)


def test_what_somebody_took_over_meanwhile_is_not_freed(store: MemoryCloud, second: Contender) -> None:
    own = left_behind(store)
    second.waits(181)
    second.acquire("membership", 60)
    own.release_stale("replacement")
    second.confirm()


def test_long_work_keeps_a_short_lock(store: MemoryCloud, second: Contender) -> None:
    with lock(store, "a").hold_while_alive("restore drill", 0.1):
        for _ in range(3):
            second.waits(60)
            seen = second.read()
            eventually(lambda seen=seen: second.read() != seen, "it is renewed")
    second.acquire("restore drill", 60)
