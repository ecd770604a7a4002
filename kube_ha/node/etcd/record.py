"""Objects under `clusters/<uid>/`: the cluster record, the restore order and the lock.

Deleting any of these objects must never cause a second cluster to form. A record or order is therefore stored in the
same object as the list of members that have acted on it.
"""

import hashlib
from enum import StrEnum
from typing import Final, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

PEER_PORT: Final = 2380

REVISIONS: Final = 1_000_000_000
"""Revision bump that etcd recommends for Kubernetes restores. It exceeds any realistic number of lost writes."""


class Stored(BaseModel):
    """Base class of stored objects. Unknown keys are ignored, so that older agents can read newer objects."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    def encode(self) -> bytes:
        return self.model_dump_json().encode()


class State(StrEnum):
    FORMING = "forming"
    """Members may form the cluster with the blank disks that they registered in the record."""
    FORMED = "formed"
    """A member with an empty disk can join only through a quorum."""


class Static(Stored):
    """Static bootstrap configuration, from which etcd derives member and cluster IDs."""

    generation: int = Field(ge=1)
    token: str = Field(min_length=1)
    members: dict[str, str] = Field(min_length=1)
    """Peer URL of each member, by name."""

    def member_id(self, name: str) -> int:
        """Return an initial member's ID, computed like etcd's `membership.computeMemberID`."""
        digest = hashlib.sha1((self.members[name] + self.token).encode(), usedforsecurity=False).digest()
        return int.from_bytes(digest[:8], "big")

    @property
    def cluster_id(self) -> int:
        """Cluster ID, computed like etcd's `RaftCluster.genID`."""
        identities = sorted(self.member_id(name) for name in self.members)
        packed = b"".join(identity.to_bytes(8, "big") for identity in identities)
        return int.from_bytes(hashlib.sha1(packed, usedforsecurity=False).digest()[:8], "big")

    @property
    def initial_cluster(self) -> str:
        return ",".join(f"{name}={url}" for name, url in sorted(self.members.items()))


class Record(Static):
    """Identity of the cluster, stored as `record.json`. Members with data recreate the record if it is lost."""

    state: State
    joined: dict[str, str] | None = None
    """Nonce of each member's blank disk, or None if the cluster did not start from blank disks.

    The cluster starts once all members have registered. A member with data of another cluster never registers.
    """
    cluster: int = 0
    """Cluster ID of a recreated record, whose `token` differs from the original token. Otherwise 0."""

    @property
    def cluster_id(self) -> int:
        return self.cluster or super().cluster_id

    @property
    def begun(self) -> bool:
        """Whether any member may already have data of this cluster."""
        return self.state is State.FORMED or self.joined is None or not self.missing

    @property
    def missing(self) -> tuple[str, ...]:
        """Members that have not registered a blank disk."""
        return tuple(sorted(self.members.keys() - (self.joined or {}).keys()))


class RestoreOrder(Static):
    """Request to start a new generation from a snapshot, stored as `restore.json`."""

    snapshot: str = Field(min_length=1)
    sha256: str
    begins_at: int = 0
    """Revision of the first write after the restore. It is higher than all revisions of earlier generations."""
    bump: int = REVISIONS
    """Amount added to the snapshot's revision to reach `begins_at`."""
    masters: tuple[str, ...] = ()
    """Control plane nodes whose API servers must stop first."""
    time: float = 0
    """Unix time of the request on the requester's clock. It is informational only."""
    withdrawn: str = ""
    """Reason why the order was cancelled because no majority could restore the snapshot. Empty while it is active."""
    restored: dict[str, str] = {}
    """Nonce of the directory into which each member may have restored the snapshot. No member restores twice."""
    finished: bool = False
    """Whether the new generation has served requests."""

    def record(self) -> Record:
        """Return the record of the restored generation.

        Its state is FORMED from the start. Otherwise a member with an empty disk could join the initial cluster and
        never receive the snapshot's data, because the restored members' logs begin after the snapshot.
        """
        return Record(generation=self.generation, token=self.token, members=self.members, state=State.FORMED)


class Encrypted(Stored):
    """Proof that one key encrypts all encrypted data in etcd, stored as `encrypted.json`.

    Without this object, API servers keep all retired keys for reading.
    """

    key: str
    generation: int
    """Generation of the last restore before this object was written, or 0 if there was none."""


class Lock(Stored):
    """State of a lock, stored as `lock.json`."""

    holder: str
    """Name of the machine that holds the lock, or "" if the lock is free. A replacement machine has the same name."""
    purpose: str
    nonce: str
    """Random value that changes with every write, so that contenders can see renewals."""
    seconds: float = Field(gt=0)
    """Time without a renewal after which a contender may take over, measured on the contender's clock."""

    @model_validator(mode="after")
    def free_has_no_purpose(self) -> Self:
        if not self.holder and self.purpose:
            raise ValueError("a lock without a holder has no purpose")
        return self


class Keys:
    def __init__(self, uid: str) -> None:
        self._prefix = f"clusters/{uid}"
        self.record: Final = f"{self._prefix}/record.json"
        self.restore: Final = f"{self._prefix}/restore.json"
        self.lock: Final = f"{self._prefix}/lock.json"
        self.encrypted: Final = f"{self._prefix}/encrypted.json"
        self.audit: Final = f"{self._prefix}/audit/"
        self.all_settings: Final = f"{self._prefix}/settings/"

    def restored(self, generation: int, member: str) -> str:
        """Return the key that older agents use instead of `RestoreOrder.restored`."""
        return f"{self._prefix}/restored/{generation}/{member}"

    def presence(self, machine: str) -> str:
        """Return the key of the record that a machine writes about itself."""
        return f"{self._prefix}/machines/{machine}.json"

    def settings(self, machine: str) -> str:
        """Return the key of the settings that a machine's components currently use."""
        return f"{self.all_settings}{machine}.json"

    def healed(self, machine: str) -> str:
        """Return the key that records when and why an unhealthy machine was last replaced."""
        return f"{self._prefix}/healed/{machine}.json"


def peer_url(address: str) -> str:
    return f"https://{address}:{PEER_PORT}"
