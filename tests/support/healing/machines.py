"""Simulated machines whose agents manage real etcd processes."""

import os
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Self

from kube_ha.node.base.machine import Peer
from kube_ha.node.base.step import Context
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.etcd.client.etcdctl import EndpointStatus, EtcdctlError
from kube_ha.node.etcd.etcd import UNIT, client_url, metrics_url
from kube_ha.node.etcd.folders import Folders
from kube_ha.node.etcd.health import Level, responds_ok
from kube_ha.node.etcd.member import cluster
from tests.support.agent.fixtures import World
from tests.support.agent.processes import eventually
from tests.support.healing.kv import EtcdClient

TICK_SECONDS = 0.3
HEAL_TIMEOUT_SECONDS = 90.0
"""Timeout in seconds for self-healing on a busy host."""


@dataclass
class Agent:
    """The etcd part of one machine's agent loop."""

    context: Context
    tick: Callable[[], object]
    run: Callable[[], object]
    message: str = ""
    closed: bool = False
    done: bool = False
    thread: threading.Thread = field(init=False)

    def __post_init__(self) -> None:
        self.thread = threading.Thread(target=self.loop, daemon=True)
        self.thread.start()

    def loop(self) -> None:
        while not self.closed:
            try:
                if self.done:
                    self.message = str(self.tick() or "")
                else:
                    self.run()
                    self.done, self.message = True, "started"
            except Exception as error:
                self.message = str(error)
            time.sleep(TICK_SECONDS)


class Machines(World):
    """Machines that can boot, crash and lose disks, and that repair their etcd cluster."""

    def __init__(self, folder: Path, count: int = 3) -> None:
        super().__init__(folder, count)
        self.agents: dict[str, Agent] = {}
        self.quota: int | None = None

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(member.name for member in self.members)

    def machine(self, name: str, members: tuple[Peer, ...] | None = None) -> Context:
        context = super().machine(name, members)
        if self.quota is not None:
            etcd = context.machine.etcd.model_copy(update={"quota_bytes": self.quota})
            context.machine = context.machine.model_copy(update={"etcd": etcd})
        return context

    def boot(self, *names: str, members: tuple[Peer, ...] | None = None) -> None:
        for name in names or self.names:
            context = self.machine(name, members)
            step = self.steps[name]
            self.agents[name] = Agent(context, partial(step.tick, context), partial(step.run, context))

    def die(self, *names: str) -> None:
        """Simulate a power failure."""
        for name in names:
            self.agents[name].closed = True
            self.machines[name].cloud.down = True  # type: ignore[attr-defined]
            self.kill(name)
        for name in names:
            self.agents[name].thread.join(30)
            # The agent may have restarted etcd before its thread stopped.
            self.kill(name)

    def volume(self, name: str) -> Path:
        return self.machines[name].paths.etcd_volume

    def lose_disk(self, name: str) -> None:
        """Replace the machine and give it an empty disk."""
        self.die(name)
        self.wipe(name)
        self.boot(name)

    def client(self, name: str = "member-1") -> closing[EtcdClient]:
        return closing(EtcdClient(self.machines[name], self.machines[name].machine.address))

    def await_said(self, name: str, words: str) -> None:
        eventually(lambda: words in self.agents[name].message, f"{name} reports {words!r}")

    def data(self, name: str) -> Path:
        """Return etcd's data directory."""
        (directory,) = [path for path in self.volume(name).iterdir() if (path / "member").is_dir()]
        return directory

    def pid(self, name: str) -> int:
        """Return etcd's process ID."""
        return self.processes(name)._running[UNIT].pid

    def signal(self, name: str, number: signal.Signals) -> None:
        os.kill(self.pid(name), number)

    def status(self, name: str) -> EndpointStatus:
        context = self.machines[name]
        return cluster(context).etcdctl.status(client_url(context.machine.address))

    def leader(self) -> str:
        """Return the leader's name, waiting for an election if necessary."""
        leaders: list[str] = []

        def leads() -> bool:
            for name in self.names:
                with suppress(EtcdctlError):
                    if (status := self.status(name)).leader_id == status.member_id:
                        leaders.append(name)
            return bool(leaders)

        eventually(leads, "a leader is elected")
        return leaders[0]

    def follower(self) -> str:
        leader = self.leader()
        return next(name for name in self.names if name != leader)

    def serving(self, name: str) -> bool:
        return responds_ok(metrics_url(self.machines[name].machine.address, Level.SERVING), timeout=2)

    def voters(self) -> set[str]:
        for name in self.names:
            with suppress(EtcdctlError):
                return set(self.listed(name))
        return set()

    def whole(self, names: Sequence[str] = ()) -> bool:
        """Return whether all members serve, vote and have data on disk, and no agent reports a problem."""
        wanted = set(names or self.names)
        return (
            all(self.agents[name].done and not self.agents[name].message for name in wanted)
            and all(self.serving(name) and self.has_data(name) for name in wanted)
            and self.voters() == wanted
        )

    def has_data(self, name: str) -> bool:
        """Return whether etcd's WAL is on disk. A running process survives its deletion."""
        return Folders(self.volume(name)).data(self.machines[name].machine.uid) is not None

    def heal(self, seconds: float = HEAL_TIMEOUT_SECONDS) -> None:
        """Wait until the cluster has repaired itself."""
        assert wait_until(self.whole, seconds, 0.1), f"not healthy within {seconds:g} s: {self.words()}"

    def words(self) -> str:
        """Describe the state of each machine, for failure messages."""
        return "; ".join(
            f"{name}: {agent.message or 'healthy'}, {'serves' if self.serving(name) else 'does not serve'},"
            f" has {sorted(path.name for path in self.volume(name).iterdir())}"
            for name, agent in self.agents.items()
        )

    def end(self) -> None:
        for agent in self.agents.values():
            agent.closed = True
        for agent in self.agents.values():
            agent.thread.join(30)
        super().end()

    @contextmanager
    def running(self) -> Iterator[Self]:
        """Boot all machines and wait until they are healthy. Stop them on exit."""
        try:
            self.boot()
            self.heal()
            yield self
        finally:
            self.end()
