"""A model of an etcd cluster for membership tests: disks, an object store, network partitions and Raft logs.

Each disk has a log that contains the configuration. A member can lead if it reaches a majority of its voters whose logs
are no longer than its own. Every possible leader must have all entries committed in its generation. This one invariant
detects both split brain and lost writes.
"""

import itertools
from dataclasses import dataclass, field

from kube_ha.node.base.cloud import CloudError, ConflictError, NotFoundError
from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd.client.etcdctl import EtcdctlError
from kube_ha.node.etcd.joining import Joining
from kube_ha.node.etcd.lock import ClusterLock, LockLostError
from kube_ha.node.etcd.membership import Data, Quorum, Voter
from kube_ha.node.etcd.record import Keys, Record, RestoreOrder, Static

UID = "u"
EXPECTED = (NotYetError, CloudError, EtcdctlError, LockLostError)


class Crash(Exception):  # noqa: N818 a simulated event, not an error
    """A simulated machine crash."""


@dataclass(frozen=True)
class Configuration:
    """A membership entry in a Raft log."""

    voters: frozenset[int]
    learners: frozenset[int]
    urls: tuple[tuple[int, str], ...]


@dataclass(frozen=True)
class Write:
    """One write, or all writes in a snapshot."""

    numbers: tuple[int, ...]


Log = tuple[Configuration | Write, ...]


@dataclass
class Disk:
    """A fake `joining.Disk`. The machine may crash at any operation."""

    world: World
    owner: str
    logs: dict[Data, Log] = field(default_factory=dict)
    nonces: dict[Data, str] = field(default_factory=dict)
    restored: dict[Data, Log] = field(default_factory=dict)

    def data(self, uid: str) -> Data | None:
        return max(self.logs, key=lambda data: data.generation, default=None)

    def cluster_id(self, data: Data) -> int:
        return self.world.cluster_ids[data.generation]

    def nonce(self, data: Data) -> str | None:
        return self.nonces.get(data)

    def prepare(self, data: Data) -> str:
        self.world.touch(self.owner)
        return self.nonces.setdefault(data, f"nonce-{next(self.world.counter)}")

    def spend(self, data: Data) -> None:
        self.world.touch(self.owner)
        self.nonces.pop(data, None)

    def set_aside(self, data: Data) -> None:
        self.world.touch(self.owner)
        self.nonces.pop(data, None)
        del self.logs[data]

    def adopt_restored(self, data: Data) -> None:
        self.world.touch(self.owner)
        self.logs[data] = self.restored.pop(data)


@dataclass
class StoreView:
    """A fake `lock.Store`: the object store as seen from one machine."""

    world: World
    owner: str

    def get(self, key: str) -> tuple[bytes, str]:
        self._reach()
        if key not in self.world.objects:
            raise NotFoundError(key)
        return self.world.objects[key]

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        self._reach()
        present = self.world.objects.get(key)
        if (if_absent and present) or (if_match is not None and (not present or present[1] != if_match)):
            raise ConflictError(key)
        etag = str(next(self.world.counter))
        self.world.objects[key] = (content, etag)
        if self.world.answer_is_lost(self.owner):
            raise CloudError("written, but the answer was lost")
        return etag

    def _reach(self) -> None:
        self.world.touch(self.owner)
        if self.world.store_down or self.owner in self.world.cut:
            raise CloudError("the store does not answer")


@dataclass
class Etcd:
    """A fake `joining.Cluster`: etcd on one machine."""

    world: World
    owner: str
    generation: int = 0
    """Generation of the last quorum that responded. Membership changes go to that quorum."""

    def quorum(self, static: Static) -> Quorum | None:
        if self.world.group(self.owner, static.generation) == {self.owner}:
            return None
        return self.own_quorum(static)

    def own_quorum(self, static: Static) -> Quorum | None:
        group = self.world.group(self.owner, static.generation)
        leader = self.world.leader(static.generation, group)
        cluster_id = self.world.cluster_ids.get(static.generation)
        if leader is None or cluster_id != static.cluster_id:
            return None
        self.generation = static.generation
        running = {self.world.running[name].member_id for name in group}
        names = {url: name for name, url in (*self.world.former_urls.items(), *self.world.urls.items())}
        learners = self.world.configuration(leader).learners
        return Quorum(
            tuple(
                Voter(member_id, url, member_id in learners, member_id in running, names[url])
                for member_id, url in self.world.configuration(leader).urls
            )
        )

    def start(self, data: Data, static: Static, initial_cluster: str, *, existing: bool) -> None:
        self.world.touch(self.owner)
        disk = self.world.disks[self.owner]
        if data not in disk.logs:
            assert data in disk.nonces, "etcd must not start on a disk that was not prepared for it"
            if not existing:
                self.world.begin(static)
            disk.logs[data] = () if existing else (initial(static),)
        self.world.running[self.owner] = data
        self.world.replicate()

    def stop(self) -> None:
        self.world.touch(self.owner)
        self.world.running.pop(self.owner, None)

    def abandon(self) -> None:
        self.stop()

    def take_lead(self, member: Voter) -> None:
        """Do nothing: the model has no fixed leader."""

    def remove(self, member_id: int) -> None:
        now, generation = self._configuration()
        voters = now.voters - {member_id}
        alive = {self.world.running[name].member_id for name in self.world.group(self.owner, generation)}
        if len(voters & alive) <= len(voters) // 2:
            raise NotYetError("unhealthy cluster")
        urls = tuple(entry for entry in now.urls if entry[0] != member_id)
        self._propose(Configuration(voters, now.learners - {member_id}, urls))

    def add_learner(self, name: str, peer_url: str) -> tuple[int, str]:
        now, _ = self._configuration()
        if peer_url in dict(now.urls).values():
            raise EtcdctlError("Peer URLs already exists")
        member_id = 1000 + next(self.world.counter)
        self._propose(Configuration(now.voters, now.learners | {member_id}, (*now.urls, (member_id, peer_url))))
        return member_id, ""

    def promote(self, member_id: int) -> None:
        now, _ = self._configuration()
        if member_id not in now.learners:
            raise EtcdctlError("can only promote a learner member")
        self._propose(Configuration(now.voters | {member_id}, now.learners - {member_id}, now.urls))

    def disarm(self) -> None:
        """Do nothing: the model has no alarms."""

    def restore(self, order: RestoreOrder, data: Data, member: str) -> None:
        self.world.touch(self.owner)
        self.world.cluster_ids.setdefault(order.generation, order.cluster_id)
        snapshot = Write(self.world.snapshots[order.snapshot])
        self.world.disks[self.owner].restored[data] = (initial(order), snapshot)

    def _configuration(self) -> tuple[Configuration, int]:
        self.world.touch(self.owner)
        leader = self.world.leader(self.generation, self.world.group(self.owner, self.generation))
        if leader is None:
            raise EtcdctlError("no leader")
        return self.world.configuration(leader), self.generation

    def _propose(self, configuration: Configuration) -> None:
        self.world.commit(self.generation, self.world.group(self.owner, self.generation), configuration)
        self.world.touch(self.owner)


class World:
    """The state of the model, with assertions for its invariants."""

    def __init__(self, members: int) -> None:
        self.counter = itertools.count()
        self.urls = {f"m{i}": f"https://10.0.0.{i}:2380" for i in range(members)}
        self.former_urls = dict(self.urls)
        self.objects: dict[str, tuple[bytes, str]] = {}
        self.snapshots: dict[str, tuple[int, ...]] = {}
        self.disks = {name: Disk(self, name) for name in self.urls}
        self.old_disks: dict[str, list[Disk]] = {name: [] for name in self.urls}
        self.running: dict[str, Data] = {}
        self.cut: set[str] = set()
        self.store_down = False
        self.stack: dict[str, str] | None = None
        """Desired members, as last written by the Pulumi program."""
        self.committed: dict[int, Log] = {}
        self.acknowledged: dict[int, list[int]] = {}
        """Acknowledged writes by generation."""
        self.cluster_ids: dict[int, int] = {}
        self.clock = 0.0
        self.locks = {name: self._lock(name) for name in self.urls}
        self._crash_at: int | None = None
        self._lost_at: int | None = None
        self._deletes: tuple[int | None, int] = (None, 0)
        self._meanwhile: tuple[int | None, str] = (None, "")
        self._touched = 0

    # -- machines ------------------------------------------------------------------------------------------------

    def settle(
        self, name: str, crash_at: int | None = None, lost_at: int | None = None,
        meanwhile: tuple[int | None, str] = (None, ""), deletes: tuple[int | None, int] = (None, 0),
    ) -> str:  # fmt: skip
        """Run one membership reconciliation on a machine and return the outcome. The optional arguments inject a fault
        at the nth operation: a crash, a lost response from the store, a reconciliation on another machine, or a deleted
        object.
        """
        self._crash_at, self._lost_at, self._meanwhile, self._touched = crash_at, lost_at, meanwhile, 0
        self._deletes = deletes
        self.clock += 1
        try:
            return self.joining(name).settle().action.name
        except EXPECTED as error:
            return type(error).__name__
        except Crash:
            self.kill(name)
            return "crash"
        finally:
            self._crash_at = self._lost_at = None
            self._deletes, self._meanwhile = (None, 0), (None, "")

    def joining(self, name: str) -> Joining:
        return Joining(
            uid=UID, member=name, peer_url=self.urls[name], initial=self.urls, store=StoreView(self, name),
            disk=self.disks[name], cluster=Etcd(self, name), lock=self.locks[name], log=lambda _: None,
            stack=lambda: self._stack(name), sleep=self._sleep, patience=2,
        )  # fmt: skip

    def record(self) -> Record:
        return Record.model_validate_json(self.objects[Keys(UID).record][0])

    def _stack(self, name: str) -> dict[str, str] | None:
        if self.store_down or name in self.cut:
            raise CloudError("the store does not answer")
        return self.stack

    def resize(self, members: int) -> None:
        """Set the desired number of members, as the Pulumi program does."""
        self.stack = dict(list(self.urls.items())[:members])

    def kill(self, name: str) -> None:
        self.running.pop(name, None)
        self.locks[name] = self._lock(name)

    def wipe(self, name: str) -> None:
        self.kill(name)
        self.disks[name] = Disk(self, name)

    def touch(self, name: str) -> None:
        self._touched += 1
        if self._touched == self._deletes[0]:
            self.delete(self._deletes[1])
        at, other = self._meanwhile
        if self._touched == at and other != name:
            interrupted = self._crash_at, self._lost_at, self._deletes, self._touched
            self.settle(other)
            self._crash_at, self._lost_at, self._deletes, self._touched = interrupted
        if self._touched == self._crash_at:
            raise Crash(name)

    def delete(self, number: int) -> None:
        """Delete the object that `number` selects."""
        if self.objects:
            del self.objects[sorted(self.objects)[number % len(self.objects)]]

    def begin(self, static: Static) -> None:
        """Record that a member bootstraps a cluster. Assert that no machine has data of another cluster."""
        if self.cluster_ids.get(static.generation) == static.cluster_id:
            return
        with_data = [name for name, disk in self.disks.items() if disk.logs]
        assert not with_data, f"a second cluster begins while {with_data} have data"
        self.cluster_ids = {static.generation: static.cluster_id}
        self.old_disks = {name: [] for name in self.urls}
        self.committed, self.acknowledged = {}, {}

    def answer_is_lost(self, name: str) -> bool:
        return self._touched == self._lost_at

    def _lock(self, name: str) -> ClusterLock:
        return ClusterLock(StoreView(self, name), Keys(UID).lock, name, clock=lambda: self.clock)

    def _sleep(self, seconds: float) -> None:
        self.clock += seconds
        self.replicate()

    def order_restore(self, generation: int, writes: tuple[int, ...]) -> None:
        """Order a restore, as a new generation, of a snapshot that contains these writes."""
        snapshot = f"snapshot-{generation}"
        self.snapshots[snapshot] = writes
        order = RestoreOrder(
            generation=generation, token=f"t{generation}", members=self.urls, snapshot=snapshot, sha256="0"
        )  # fmt: skip
        self.objects[Keys(UID).restore] = (order.encode(), f"order-{generation}")

    # -- Raft ----------------------------------------------------------------------------------------------------

    def group(self, name: str, generation: int) -> set[str]:
        """Return the running members of this generation on the same side of the partition as `name`."""
        return self.sides(generation)[name in self.cut]

    def leader(self, generation: int, group: set[str]) -> str | None:
        """Return a possible leader of the group. Assert that every possible leader has all committed entries."""
        candidates = [name for name in sorted(group) if self._wins(name, group)]
        for name in candidates:
            prefix = self._log(name)[: len(self.committed.get(generation, ()))]
            assert prefix == self.committed.get(generation, ()), f"{name} leads without all that was committed"
        return max(candidates, key=lambda name: len(self._log(name)), default=None)

    def configuration(self, name: str) -> Configuration:
        return [entry for entry in self._log(name) if isinstance(entry, Configuration)][-1]

    def commit(self, generation: int, group: set[str], entry: Configuration | Write) -> bool:
        leader = self.leader(generation, group)
        if leader is None:
            return False
        log = (*self._log(leader), entry)
        self._spread(leader, group, log)
        self.committed[generation] = log
        return True

    def replicate(self) -> None:
        """Copy each leader's log to the members that it can reach."""
        for generation in {data.generation for data in self.running.values()}:
            for group in self.sides(generation):
                if leader := self.leader(generation, group):
                    self._spread(leader, group, self._log(leader))

    def sides(self, generation: int) -> list[set[str]]:
        """Return the running members of this generation on each side of the partition."""
        running = {name for name, data in self.running.items() if data.generation == generation}
        return [running - self.cut, running & self.cut]

    def leading_sides(self, generation: int) -> list[str]:
        return [leader for group in self.sides(generation) if (leader := self.leader(generation, group))]

    def _spread(self, leader: str, group: set[str], log: Log) -> None:
        now = self.configuration(leader)
        for name in group:
            if self.running[name].member_id in now.voters | now.learners:
                self.disks[name].logs[self.running[name]] = log

    def _log(self, name: str) -> Log:
        return self.disks[name].logs[self.running[name]]

    def _wins(self, name: str, group: set[str]) -> bool:
        log = self._log(name)
        if not log:
            return False
        voters = self.configuration(name).voters
        ballots = {self.running[other].member_id for other in group if len(self._log(other)) <= len(log)}
        return self.running[name].member_id in voters and len(voters & ballots) > len(voters) // 2


def initial(static: Static) -> Configuration:
    """Return the initial configuration of a static bootstrap."""
    urls = tuple(sorted((static.member_id(name), url) for name, url in static.members.items()))
    return Configuration(frozenset(member_id for member_id, _ in urls), frozenset(), urls)
