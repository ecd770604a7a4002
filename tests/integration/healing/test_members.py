"""Members that die, lose their disks, are away, come back: each heals by itself and no acknowledged write is lost."""

import signal
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import patch

import pytest

from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.etcd.cluster import EtcdCluster
from kube_ha.node.agent.etcd.etcdctl import EtcdctlError
from kube_ha.node.agent.etcd.member import cluster
from kube_ha.node.boot.machine import Peer
from kube_ha.node.etcd.etcd import UNIT, client_url
from kube_ha.node.etcd.record import State
from tests.support.agent.processes import eventually
from tests.support.healing.case import case
from tests.support.healing.machines import SLOW, Machines

pytestmark = pytest.mark.timeout(240)


def test_empty_disks_form_one_cluster(tmp_path_factory: pytest.TempPathFactory) -> None:
    machines = Machines(tmp_path_factory.mktemp("new"))
    machines.boot()
    try:
        with case(machines, "three empty disks", "boot at once", "one cluster, formed"):
            machines.heal()
            eventually(lambda: machines.record().state is State.FORMED, "the record says formed")
    finally:
        machines.end()


@pytest.mark.parametrize(("whose", "find"), [("a follower's", Machines.follower), ("the leader's", Machines.leader)])
def test_a_machine_that_dies_comes_back_as_itself(three: Machines, whose: str, find: Callable[[Machines], str]) -> None:
    before, name = three.listed("member-1"), find(three)
    with case(three, "three voters", f"{whose} machine dies", "same member, same ID"):
        three.die(name)
        three.boot(name)
        three.heal()
    assert three.listed("member-1") == before


def test_etcd_alone_that_dies_is_started(three: Machines) -> None:
    with case(three, "three voters", "one etcd process is killed", "started by its agent"):
        three.kill("member-2")
        three.heal()


def test_a_member_that_hangs_is_carried_and_catches_up(three: Machines) -> None:
    before = three.listed("member-1")
    with case(three, "three voters", "one etcd hangs for 6 s (silent)", "the others serve, it catches up") as writer:
        three.signal("member-3", signal.SIGSTOP)
        time.sleep(3)
        served = len(writer.acknowledged)
        time.sleep(3)
        assert len(writer.acknowledged) > served
        three.signal("member-3", signal.SIGCONT)
        three.heal()
    assert three.listed("member-1") == before


def test_a_dead_machine_with_a_blank_volume_is_replaced(three: Machines) -> None:
    before = three.listed("member-1")
    with case(three, "three voters", "a machine and its disk are lost", "new ID, three voters"):
        three.lose_disk("member-3")
        three.heal()
    after = three.listed("member-1")
    assert after["member-3"] != before["member-3"]
    assert after["member-1"] == before["member-1"]


def test_the_leaders_blank_volume_is_replaced(three: Machines) -> None:
    name = three.leader()
    with case(three, "three voters", "the leader and its disk are lost", "new ID, three voters"):
        three.lose_disk(name)
        three.heal()


def test_a_disk_wiped_under_a_running_member_never_votes_again(three: Machines) -> None:
    before = three.listed("member-1")
    with case(three, "three voters", "a disk is wiped under its etcd", "process ended, joined under a new ID"):
        three.wipe("member-2")
        three.volume("member-2").mkdir()
        three.kill("member-2")
        three.heal()
    assert three.listed("member-1")["member-2"] != before["member-2"]


def test_a_disk_emptied_under_a_running_member_is_noticed_while_it_runs(three: Machines) -> None:
    """Its process goes on without its files until it ends, and two of those would be a quorum lost."""
    before, name = three.listed("member-1"), three.leader()
    with case(three, "three voters", "the leader's disk is emptied, etcd runs on", "joined under a new ID"):
        three.wipe(name)
        three.volume(name).mkdir()
        assert three.serving(name)
        three.heal()
    assert three.listed("member-1")[name] != before[name]


def test_the_volume_of_another_cluster_is_set_aside(three: Machines) -> None:
    with case(three, "three voters", "a machine gets another cluster's volume", "set aside and kept, joined anew"):
        three.die("member-2")
        own = three.data("member-2")
        own.rename(own.with_name(own.name.replace("u1-", "u0-")))
        three.boot("member-2")
        three.heal()
    (kept,) = (three.volume("member-2") / "set-aside").glob("*-u0-*")
    assert (kept / "member" / "wal").is_dir()


def test_a_member_replaced_while_it_was_away_comes_back_as_nobody(three: Machines) -> None:
    with case(three, "three voters", "hung, replaced meanwhile, old disk back", "old disk set aside, joined anew"):
        three.signal("member-3", signal.SIGSTOP)
        time.sleep(1)
        three.die("member-3")
        old = three.volume("member-3").with_name("old")
        three.volume("member-3").rename(old)
        three.boot("member-3")
        three.heal()
        three.die("member-3")
        three.wipe("member-3")
        old.rename(three.volume("member-3"))
        three.boot("member-3")
        three.heal()
    assert list((three.volume("member-3") / "set-aside").iterdir())


def test_a_learner_that_dies_before_it_caught_up_is_replaced_by_the_next(three: Machines) -> None:
    with case(three, "three voters", "blank machine dies as a learner, blank again", "three voters, no learner left"):
        three.lose_disk("member-3")
        eventually(lambda: three.processes("member-3").active(UNIT), "the learner starts")
        three.lose_disk("member-3")
        three.heal()
    assert len(three.etcdctl("member-1", "member", "list").splitlines()) == 3


def test_a_learner_whose_join_was_cut_short_is_promoted(three: Machines, monkeypatch: pytest.MonkeyPatch) -> None:
    promote, cut = EtcdCluster.promote, threading.Event()

    def silent_store(self: EtcdCluster, member_id: int) -> None:
        if not cut.is_set():
            cut.set()
            raise CloudError("the store is silent right before the promotion")
        promote(self, member_id)

    monkeypatch.setattr(EtcdCluster, "promote", silent_store)
    with case(three, "three voters", "a blank machine's join ends before its promotion", "three voters"):
        three.lose_disk("member-3")
        eventually(cut.is_set, "it is a learner")
        three.heal()


def test_a_machine_that_died_in_the_middle_of_a_change_keeps_nobody_waiting(three: Machines) -> None:
    with case(three, "three voters", "one dies holding the lock, is back; a disk is lost", "three voters"):
        three.die("member-2")
        dead = three.machine("member-2")
        dead.lock.acquire("repair", SLOW * 2)
        three.boot("member-2")
        three.lose_disk("member-3")
        three.heal()


def test_a_learner_of_a_machine_that_never_comes_keeps_nobody_out(three: Machines) -> None:
    address = three.members[0].address.rsplit(".", 1)[0] + ".77"
    with case(three, "three voters", "a learner that never catches up, a lost disk", "replaced beside the learner"):
        endpoint = client_url(three.members[0].address)
        etcdctl = cluster(three.machines["member-1"]).etcdctl
        learners: list[int] = []

        def added() -> bool:
            try:
                learners.append(etcdctl.add_learner((endpoint,), "never", f"https://{address}:2380")[0])
            except EtcdctlError:
                return False
            return True

        eventually(added, "etcd takes a change: members have known each other for 5 s")
        three.lose_disk("member-2")
        three.heal()
    etcdctl.remove((endpoint,), learners[0])


def test_quorum_lost_is_regained_with_the_data(three: Machines) -> None:
    with case(three, "three voters", "two machines die, come back", "quorum again, nothing formed anew"):
        three.die("member-1", "member-2")
        eventually(lambda: not three.serving("member-3"), "no quorum")
        three.boot("member-1", "member-2")
        three.heal()
    assert three.record().generation == 1


def test_all_machines_restarted_at_once_go_on(three: Machines) -> None:
    before = three.listed("member-1")
    with case(three, "three voters", "all machines die at once, come back", "same members, same IDs"):
        three.die(*three.names)
        three.boot()
        three.heal()
    assert three.listed("member-1") == before


def test_a_blank_disk_without_a_quorum_waits_for_one(three: Machines) -> None:
    with case(three, "three voters", "all die, one disk is lost, it boots first", "forms nothing, then is replaced"):
        three.die(*three.names)
        three.wipe("member-1")
        three.boot("member-1")
        three.await_said("member-1", "never form a second cluster")
        assert not three.processes("member-1").active(UNIT)
        three.boot("member-2", "member-3")
        three.heal()


def test_a_disk_lost_while_another_member_is_away_waits_for_it(three: Machines) -> None:
    with case(three, "three voters", "one disk lost while another is away", "removed only when a quorum is left"):
        three.die("member-1", "member-2")
        three.wipe("member-1")
        three.boot("member-1")
        three.await_said("member-1", "never form a second cluster")
        three.boot("member-2")
        three.heal()


def test_without_the_object_store_a_member_starts_with_its_data(three: Machines) -> None:
    with case(three, "three voters, store away", "a machine dies, comes back", "starts with its data"):
        three.die("member-3")
        three.boot("member-3")
        three.machines["member-3"].cloud.down = True  # type: ignore[attr-defined]
        eventually(lambda: three.serving("member-3"), "member-3 serves")
        three.machines["member-3"].cloud.down = False  # type: ignore[attr-defined]
        three.heal()


def test_without_the_object_store_a_blank_disk_waits(three: Machines) -> None:
    with case(three, "three voters, store away", "a machine and its disk are lost", "waits, then is replaced"):
        three.die("member-3")
        three.wipe("member-3")
        cloud = three.cloud
        with patch.object(three, "cloud", lambda instance: unreadable(cloud(instance))):
            three.boot("member-3")
        three.await_said("member-3", "cannot be read")
        three.machines["member-3"].cloud.down = False  # type: ignore[attr-defined]
        three.heal()


def test_a_new_member_joins_as_a_learner_and_is_promoted(three: Machines) -> None:
    fourth = Peer(name="member-4", zone="zone-4", address=three.members[0].address.rsplit(".", 1)[0] + ".4")
    with case(three, "three voters", "a fourth machine boots", "joined as a learner, then four voters"):
        three.boot("member-4", members=(*three.members, fourth))
        eventually(lambda: three.whole((*three.names, "member-4")), "four voters")
    etcdctl = cluster(three.machines["member-1"]).etcdctl
    etcdctl.remove((client_url(three.members[0].address),), three.listed("member-1")["member-4"])
    three.die("member-4")
    del three.agents["member-4"], three.machines["member-4"], three.steps["member-4"]


@pytest.fixture(scope="module")
def five(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("five"), 5).running() as made:
        yield made


def test_two_of_five_die_at_once_and_come_back(five: Machines) -> None:
    with case(five, "five voters", "two machines die, come back", "served all the time, five voters") as writer:
        five.die("member-1", "member-4")
        eventually(lambda: len(writer.acknowledged) > 5, "three serve")
        five.boot("member-1", "member-4")
        five.heal()


def test_two_of_five_lose_their_disks_at_once(five: Machines) -> None:
    before = five.listed("member-1")
    with case(five, "five voters", "two machines and their disks are lost", "replaced one at a time, five voters"):
        five.die("member-2", "member-5")
        five.wipe("member-2")
        five.wipe("member-5")
        five.boot("member-2", "member-5")
        five.heal(SLOW * 2)
    assert {name for name, one in five.listed("member-1").items() if one != before[name]} == {"member-2", "member-5"}


def unreadable(cloud: Any) -> Any:
    """Secrets are there, the bucket is not."""
    secrets = cloud.secrets
    cloud.secret = lambda name: secrets[name]
    cloud.down = True
    return cloud
