"""Kills, wipes, cuts, lost answers, old disks, deleted objects and restores in any order: never a second cluster while
a member has data, never two quorums, and no write that was acknowledged is lost.
"""

import json

import hypothesis.strategies as st
from hypothesis import HealthCheck, settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from kube_ha.node.agent.etcd.resizing import Resizing
from kube_ha.node.etcd.membership import UNREADABLE
from kube_ha.node.etcd.record import Keys, Record, RestoreOrder, State
from tests.support.membership.world import EXPECTED, UID, World, Write

names = st.integers(0, 4)
touches = st.one_of(st.none(), st.integers(1, 25))
objects = st.integers(0, 3)


class Membership(RuleBasedStateMachine):
    """The world, and what may happen to it."""

    public_source: World
    writes: int

    @initialize(members=st.sampled_from([1, 3, 3, 5]), together=st.booleans())
    def begin(self, members: int, together: bool) -> None:
        self.public_source = World(members)
        self.writes = 0
        if together:
            for name in self.public_source.urls:
                self.public_source.settle(name)

    def name(self, number: int) -> str:
        return f"m{number % len(self.public_source.urls)}"

    @rule(
        number=names, crash_at=touches, lost_at=touches, meanwhile=st.tuples(touches, names),
        deletes=st.tuples(touches, objects),
    )  # fmt: skip
    def boot(
        self, number: int, crash_at: int | None, lost_at: int | None, meanwhile: tuple[int | None, int],
        deletes: tuple[int | None, int],
    ) -> None:  # fmt: skip
        self.public_source.kill(self.name(number))
        self.public_source.settle(
            self.name(number), crash_at, lost_at, (meanwhile[0], self.name(meanwhile[1])), deletes
        )

    @rule(number=names, crash_at=touches)
    def the_agent_starts_again(self, number: int, crash_at: int | None) -> None:
        self.public_source.settle(self.name(number), crash_at)

    @rule()
    def all_boot(self) -> None:
        for name in self.public_source.urls:
            self.public_source.settle(name)

    @rule(number=names)
    def kill(self, number: int) -> None:
        self.public_source.kill(self.name(number))

    @rule(number=names)
    def wipe(self, number: int) -> None:
        name = self.name(number)
        self.public_source.old_disks[name].append(self.public_source.disks[name])
        self.public_source.wipe(name)

    @rule(number=names)
    def an_old_disk_comes_back(self, number: int) -> None:
        name = self.name(number)
        if self.public_source.old_disks[name]:
            self.public_source.kill(name)
            self.public_source.old_disks[name].append(self.public_source.disks[name])
            self.public_source.disks[name] = self.public_source.old_disks[name].pop(0)

    @rule(number=names)
    def cut(self, number: int) -> None:
        self.public_source.cut.add(self.name(number))

    @rule()
    def heal(self) -> None:
        self.public_source.cut.clear()
        self.public_source.replicate()

    @rule(down=st.booleans())
    def the_store_fails_or_answers(self, down: bool) -> None:
        self.public_source.store_down = down

    @rule(which=objects)
    def somebody_deletes_an_object(self, which: int) -> None:
        self.public_source.delete(which)

    @rule(seconds=st.sampled_from([1, 100]))
    def time_passes(self, seconds: int) -> None:
        self.public_source.clock += seconds

    @rule(number=names)
    def a_member_looks_after_its_cluster(self, number: int) -> None:
        name = self.name(number)
        data = self.public_source.running.get(name)
        if data is None:
            return
        serves = self.public_source.leader(data.generation, self.public_source.group(name, data.generation)) is not None
        try:
            self.public_source.joining(name).repair_record(serves=serves)
            if serves:
                self.public_source.joining(name).finish_forming()
                self.public_source.joining(name).promote_if_learner()
                Resizing().tick(self.public_source.joining(name))
        except EXPECTED:
            return

    @precondition(lambda self: getattr(self, "writes", 0))
    @rule(members=st.sampled_from([1, 3, 5]))
    def the_stack_gets_fewer_or_more_members(self, members: int) -> None:
        """Its first `up` waits until it serves: only then another number can be asked for."""
        self.public_source.resize(min(members, len(self.public_source.urls)))

    @rule(number=names)
    def a_machine_is_ended_that_the_stack_has_no_more(self, number: int) -> None:
        """With its disk. The cloud waits until the record lists it no more."""
        name, said = self.name(number), self.public_source.objects.get(Keys(UID).record)
        if self.public_source.stack is None or name in self.public_source.stack or said is None:
            return
        if name not in Record.model_validate_json(said[0]).members:
            self.public_source.wipe(name)

    @rule(cut=st.booleans())
    def write(self, cut: bool) -> None:
        for generation in {data.generation for data in self.public_source.running.values()}:
            side = self.public_source.sides(generation)[cut]
            if side and self.public_source.commit(generation, side, Write((self.writes,))):
                self.public_source.acknowledged.setdefault(generation, []).append(self.writes)
                self.writes += 1

    @precondition(lambda self: Keys(UID).record in self.public_source.objects)
    @rule()
    def an_operator_orders_a_restore(self) -> None:
        record = self.public_source.record()
        newest = max([record.generation, *self.public_source.cluster_ids])
        self.public_source.order_restore(newest + 1, tuple(self.public_source.acknowledged.get(record.generation, ())))

    @invariant()
    def one_quorum_per_generation_and_no_write_is_lost(self) -> None:
        if not hasattr(self, "public_source"):
            return
        for generation in {data.generation for data in self.public_source.running.values()}:
            leaders = self.public_source.leading_sides(generation)
            assert len(leaders) <= 1, f"two quorums of generation {generation}: {leaders}"
            for leader in leaders:
                log = self.public_source.disks[leader].logs[self.public_source.running[leader]]
                kept = [number for entry in log if isinstance(entry, Write) for number in entry.numbers]
                lost = set(self.public_source.acknowledged.get(generation, ())) - set(kept)
                assert not lost, f"generation {generation} lost acknowledged writes {sorted(lost)}"


TestMembership = Membership.TestCase
TestMembership.settings = settings(max_examples=150, stateful_step_count=40, suppress_health_check=list(HealthCheck))


def formed(members: int = 3) -> World:
    """A cluster that serves: members wait until all have put their blank disk down."""
    world = World(members)
    first = [world.settle(name) for name in world.urls]
    assert first == ["NotYetError"] * (members - 1) + ["FORM"]
    assert [world.settle(name) for name in world.urls][:-1] == ["FORM"] * (members - 1)
    return world


def test_a_world_left_alone_forms_and_serves_and_repairs_itself() -> None:
    """The simulation itself can do what it should: else it would prove nothing."""
    world = formed()
    assert world.commit(1, world.group("m0", 1), Write((1,)))
    assert world.joining("m0").finish_forming()
    world.wipe("m2")
    assert world.settle("m2") == "REPLACE"
    assert world.commit(1, world.group("m2", 1), Write((2,)))
    for name in ("m0", "m1"):
        world.wipe(name)
    assert [world.settle(name) for name in ("m0", "m1")] == ["NotYetError", "NotYetError"]


def test_a_disk_lost_after_a_restore_is_not_restored_again() -> None:
    """It has voted in the new history; it would come back without what it acknowledged there."""
    world = formed()
    world.order_restore(2, (1,))
    assert [world.settle(name) for name in world.urls] == ["RESTORE", "RESTORE", "RESTORE"]
    assert world.commit(2, world.group("m0", 2), Write((2,)))
    world.wipe("m2")
    assert world.settle("m2") == "REPLACE"


def test_what_an_earlier_version_put_down_about_a_restore_still_holds() -> None:
    """In objects of its own: a disk that is lost after the upgrade is not restored again."""
    world = formed()
    world.order_restore(2, (1,))
    assert [world.settle(name) for name in world.urls] == ["RESTORE", "RESTORE", "RESTORE"]
    order, etag = world.objects[Keys(UID).restore]
    said = RestoreOrder.model_validate_json(order)
    for name, nonce in said.restored.items():
        world.objects[Keys(UID).restored(2, name)] = (json.dumps({"nonce": nonce}).encode(), "e")
    world.objects[Keys(UID).restore] = (said.model_copy(update={"restored": {}}).encode(), etag)
    world.wipe("m2")
    assert world.settle("m2") == "REPLACE"


def test_a_cluster_begins_when_all_are_blank_and_is_formed_when_all_serve() -> None:
    """Before that, one that never had data may come with its own blank disk; afterwards nobody may."""
    world = World(3)
    assert [world.settle(name) for name in ("m0", "m1", "m0")] == ["NotYetError"] * 3
    assert [world.settle(name) for name in ("m2", "m0")] == ["FORM", "FORM"]
    assert not world.joining("m0").finish_forming()
    assert world.settle("m1") == "FORM"
    assert world.joining("m0").finish_forming()
    assert world.record().state is State.FORMED


def test_blank_disks_do_not_begin_a_second_cluster_where_the_record_was_deleted() -> None:
    """With a quorum they join it once a member has written the record again, without one they wait."""
    for lost, serves, outcome in ((["m2"], True, "REPLACE"), (["m1", "m2"], False, "NotYetError")):
        world = formed()
        assert world.joining("m0").finish_forming()
        before = world.joining("m0").observe().record
        assert isinstance(before, Record)
        world.objects.clear()
        for name in lost:
            world.wipe(name)
            assert world.settle(name) == "NotYetError"
        world.joining("m0").repair_record(serves=serves)
        after = world.joining("m0").observe().record
        assert isinstance(after, Record)
        assert (after.cluster_id, after.members, after.state) == (before.cluster_id, before.members, State.FORMED)
        assert world.settle(lost[0]) == outcome


def test_data_is_not_set_aside_for_a_restore_whose_order_was_deleted_half_way() -> None:
    world = formed()
    world.order_restore(2, (1,))
    assert world.settle("m0") == "RESTORE"
    del world.objects[Keys(UID).restore]
    assert world.settle("m1") == "NotYetError"
    assert world.commit(1, world.group("m1", 1), Write((2,)))


def test_a_store_that_is_silent_is_not_taken_for_an_empty_one() -> None:
    world = World(3)
    world.store_down = True
    assert world.joining("m0").observe().record is UNREADABLE
    assert world.settle("m0") == "NotYetError"


def test_two_machines_that_create_the_record_at_once_agree_on_one() -> None:
    for touch in range(1, 10):
        world = World(3)
        world.settle("m0", meanwhile=(touch, "m1"))
        for name in ("m2", "m1", "m0"):
            world.settle(name)
        assert world.commit(1, world.group("m0", 1), Write((1,)))
