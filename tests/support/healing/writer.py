"""An etcd client that writes continuously."""

import itertools
import threading
import time

from tests.support.healing.kv import Acknowledged, EtcdClient
from tests.support.healing.machines import Machines

NUMBERS = itertools.count()
"""Source of unique key prefixes, because tests share clusters."""


class Writer:
    """Writes numbered keys to any available member and records the acknowledged writes."""

    def __init__(self, machines: Machines, pause_seconds: float = 0.05) -> None:
        self.machines, self.prefix = machines, f"writer-{next(NUMBERS)}-"
        self.acknowledged: dict[int, Acknowledged] = {}
        self.times: list[float] = []
        """Monotonic time of each acknowledged write."""
        self._pause = pause_seconds
        self._clients = [EtcdClient(machines.machines[member.name], member.address) for member in machines.members]
        self._ended = False
        self._thread = threading.Thread(target=self._write, daemon=True)
        self._thread.start()

    def _write(self) -> None:
        number = 0
        while not self._ended:
            for client in self._clients:
                # Use a new key for each attempt: a failed write may still be applied, at any revision.
                number += 1
                if (write := client.acknowledged(f"{self.prefix}{number}", b"x")) is not None:
                    self.acknowledged[number] = write
                    self.times.append(time.monotonic())
                    break
            time.sleep(self._pause)

    def stop(self) -> None:
        self._ended = True
        self._thread.join(30)
        for client in self._clients:
            client.close()

    def longest_gap(self) -> float:
        """Return the longest time between two acknowledged writes, in seconds."""
        return max((after - before for before, after in itertools.pairwise(self.times)), default=0.0)

    def lost(self) -> set[int]:
        """Return the numbers of the acknowledged writes that are missing from etcd."""
        name = next(name for name in self.machines.names if self.machines.serving(name))
        output = self.machines.etcdctl(name, "get", "--prefix", self.prefix, "--keys-only")
        return self.acknowledged.keys() - {int(key.removeprefix(self.prefix)) for key in output.split()}
