"""The hosts of one cluster, with a session for each."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Self

from kube_ha.hosts.session import RemoteStore, Session
from kube_ha.hosts.ssh import Target
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.parallel import parallel_map
from kube_ha.node.etcd.record import Stored
from kube_ha.node.hosts.release import Entry, HostRole, Roster


class Host(Entry):
    target: Target
    zone: str = ""
    ports: tuple[str, ...] = ()
    """Ports on which the host serves other hosts."""
    is_absent: bool = False
    """Whether this is a worker that did not respond when the update started."""


class Inventory(Stored):
    """The ID and the hosts of a cluster, with their SSH settings. It is a secret input of the `Rollout` resource."""

    uid: str
    hosts: tuple[Host, ...]

    @property
    def present(self) -> tuple[Host, ...]:
        return tuple(host for host in self.hosts if not host.is_absent)

    @property
    def roster(self) -> Roster:
        return Roster(hosts=tuple(Entry.model_validate(host.model_dump()) for host in self.hosts))


class Fleet:
    def __init__(self, inventory: Inventory) -> None:
        self.inventory, self.uid, self.hosts = inventory, inventory.uid, inventory.present
        self._sessions = {host.name: Session(host.target, inventory.uid) for host in self.hosts}
        self.control_plane = self.with_role(HostRole.CONTROL_PLANE)
        self.workers = self.with_role(HostRole.WORKER)
        self.with_agent = [*self.control_plane, *self.with_role(HostRole.ETCD)]
        self.members = [host for host in self.hosts if host.member]
        self.store = RemoteStore(self[host] for host in self.with_agent)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        for session in self._sessions.values():
            session.close()

    def resume(self) -> None:
        """Forget broken connections, and the host through which the store was reached."""
        self.each(self.hosts, lambda host: self[host].close_if_broken())
        self.store = RemoteStore(self[host] for host in self.with_agent)

    def __getitem__(self, host: Entry) -> Session:
        return self._sessions[host.name]

    def has_store(self) -> bool:
        """Return whether the store has a quorum."""
        with suppress(CloudError):
            return bool(self.store.call("store_members"))
        return False

    def with_role(self, role: HostRole) -> list[Host]:
        return [host for host in self.hosts if host.role is role]

    @staticmethod
    def each[T](hosts: Iterable[Host], action: Callable[[Host], T]) -> dict[str, T]:
        """Run an action for all hosts at once, and return the results by host name."""
        listed: Sequence[Host] = list(hosts)
        return dict(zip((host.name for host in listed), parallel_map(action, listed), strict=True))


class FleetPool:
    """Keeps sessions open between the operations of one update, because a new session takes a second or more."""

    def __init__(self) -> None:
        self._idle: dict[str, Fleet] = {}

    @contextmanager
    def borrow(self, inventory: str) -> Iterator[Fleet]:
        """Yield the fleet of an inventory in JSON. No other thread uses that fleet meanwhile."""
        fleet = self._idle.pop(inventory, None) or Fleet(Inventory.model_validate_json(inventory))
        try:
            fleet.resume()
            yield fleet
        except BaseException:
            fleet.close()
            raise
        if self._idle.setdefault(inventory, fleet) is not fleet:
            fleet.close()
