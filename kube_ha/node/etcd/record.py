"""The objects under `clusters/<uid>/`: the cluster's record, restore orders, the lock.

Each object can be deleted at any time without a second cluster coming of it. So what a record or an order means, and
which members have acted on it, is one object: nobody can delete the one without the other.
"""

import hashlib
from enum import StrEnum
from typing import Final, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

PEER_PORT: Final = 2380

REVISIONS: Final = 1_000_000_000
"""etcd's own advice for restores under Kubernetes: more than there can have been since a snapshot."""


class Stored(BaseModel):
    """Base of what is stored: immutable. Unknown keys are ignored: an older agent reads what a newer one wrote."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    def encode(self) -> bytes:
        """The object's bytes."""
        return self.model_dump_json().encode()


class State(StrEnum):
    """How far a generation of the cluster has come."""

    FORMING = "forming"
    """Members may form it with the blank disks that they put down in it."""
    FORMED = "formed"
    """Only a quorum lets an empty disk in."""


class Static(Stored):
    """The initial cluster that etcd computes its identities from."""

    generation: int = Field(ge=1)
    token: str = Field(min_length=1)
    members: dict[str, str] = Field(min_length=1)
    """Name → peer URL."""

    def member_id(self, name: str) -> int:
        """The ID of an initial member as etcd computes it (membership.computeMemberID of a static bootstrap)."""
        digest = hashlib.sha1((self.members[name] + self.token).encode(), usedforsecurity=False).digest()
        return int.from_bytes(digest[:8], "big")

    @property
    def cluster_id(self) -> int:
        """The cluster's ID as etcd computes it (RaftCluster.genID of a static bootstrap)."""
        identities = sorted(self.member_id(name) for name in self.members)
        packed = b"".join(identity.to_bytes(8, "big") for identity in identities)
        return int.from_bytes(hashlib.sha1(packed, usedforsecurity=False).digest()[:8], "big")

    @property
    def initial_cluster(self) -> str:
        """etcd's `initial-cluster`."""
        return ",".join(f"{name}={url}" for name, url in sorted(self.members.items()))


class Record(Static):
    """`record.json`: which cluster this is. Members that have data write it again where it is lost."""

    state: State
    joined: dict[str, str] | None = None
    """Member → nonce of the blank disk with which it begins. The cluster begins when all are here: a member that has
    data of another one never puts itself down. None where it began otherwise."""
    cluster: int = 0
    """The cluster's ID, where members that have its data wrote the record again: `token` is not the one that it began
    with."""

    @property
    def cluster_id(self) -> int:
        """The cluster's ID in etcd."""
        return self.cluster or super().cluster_id

    @property
    def begun(self) -> bool:
        """Whether a member may have data of it."""
        return self.state is State.FORMED or self.joined is None or not self.missing

    @property
    def missing(self) -> tuple[str, ...]:
        """Members that have not said that their disk is blank."""
        return tuple(sorted(self.members.keys() - (self.joined or {}).keys()))


class RestoreOrder(Static):
    """`restore.json`: become a new generation from this snapshot."""

    snapshot: str = Field(min_length=1)
    """Key of the snapshot in the bucket."""
    sha256: str
    begins_at: int = 0
    """Revision of the new history's first write; beyond every revision that any history before it came to."""
    bump: int = REVISIONS
    """The number added to the snapshot's revision for that."""
    masters: tuple[str, ...] = ()
    """Masters whose API servers stop first."""
    time: float = 0
    """Unix time of the order, by the clock of whoever gave it; for people."""
    withdrawn: str = ""
    """Why nobody has to obey it any more: no majority could restore the snapshot. Empty while it holds."""
    restored: dict[str, str] = {}
    """Member → nonce of the folder that it has, or may have, restored the snapshot to. Nobody does so twice."""
    finished: bool = False
    """Whether the new generation has served."""

    def record(self) -> Record:
        """The record of the ordered generation.

        It is formed from the start: an empty disk that took part in the static initial cluster would be taken for one
        that has the snapshot, since the restored members' logs begin after it.
        """
        return Record(generation=self.generation, token=self.token, members=self.members, state=State.FORMED)


class Encrypted(Stored):
    """`encrypted.json`: all that is encrypted in etcd was written with one key. If this is not known, API servers
    read with every key that there ever was."""

    key: str
    """Its name."""
    generation: int
    """Of the restore before that; 0 where there was none."""


class Lock(Stored):
    """`lock.json`."""

    holder: str
    """Name of the machine, over its incarnations; empty when free."""
    purpose: str
    nonce: str
    """New with every write, so that a watcher sees a renewal."""
    seconds: float = Field(gt=0)
    """Without a renewal for this long, by the watcher's own clock, it may be taken over."""

    @model_validator(mode="after")
    def free_has_no_purpose(self) -> Self:
        """A free lock is for nothing."""
        if not self.holder and self.purpose:
            raise ValueError("a lock without a holder has no purpose")
        return self


class Keys:
    """Keys of one cluster's objects."""

    def __init__(self, uid: str) -> None:
        self._prefix = f"clusters/{uid}"
        self.record: Final = f"{self._prefix}/record.json"
        self.restore: Final = f"{self._prefix}/restore.json"
        self.lock: Final = f"{self._prefix}/lock.json"
        self.encrypted: Final = f"{self._prefix}/encrypted.json"
        self.audit: Final = f"{self._prefix}/audit/"
        self.all_settings: Final = f"{self._prefix}/settings/"

    def restored(self, generation: int, member: str) -> str:
        """The key under which older agents record the content of `RestoreOrder.restored`."""
        return f"{self._prefix}/restored/{generation}/{member}"

    def presence(self, machine: str) -> str:
        """The key of a machine's own record."""
        return f"{self._prefix}/machines/{machine}.json"

    def settings(self, machine: str) -> str:
        """The key of the settings that a machine's components run with (`agent/health/settings_in_force.py`)."""
        return f"{self.all_settings}{machine}.json"

    def healed(self, machine: str) -> str:
        """When a machine was last replaced for its health, and why."""
        return f"{self._prefix}/healed/{machine}.json"


def peer_url(address: str) -> str:
    """A member's peer URL."""
    return f"https://{address}:{PEER_PORT}"
