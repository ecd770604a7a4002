"""Objects under `clusters/<uid>/` in the bucket: the etcd membership record, the restore request and the lock.

Deleting one of these objects must never cause a second etcd cluster to form. The membership record and the restore
request therefore each contain a list of their participants. That list cannot be lost separately.
"""

import hashlib
from enum import StrEnum
from typing import Final, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

PEER_PORT: Final = 2380

REVISIONS: Final = 1_000_000_000
"""Number that a restore adds to the snapshot's revision, as etcd recommends for Kubernetes.

It exceeds any realistic number of lost writes, so revisions never go backwards.
"""


class Stored(BaseModel):
    """Base class of JSON objects in the bucket. Unknown keys are ignored, so older agents can read newer objects."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    def encode(self) -> bytes:
        return self.model_dump_json().encode()


class State(StrEnum):
    FORMING = "forming"
    """The etcd cluster is new. Members may form it with the empty disks that they registered in the membership record.
    """
    FORMED = "formed"
    """The etcd cluster exists. A member with an empty disk can join only if a quorum of the members adds it."""


class Static(Stored):
    """etcd's static bootstrap configuration: the initial members and the cluster token.

    etcd derives the member IDs and the cluster ID from these values.
    """

    generation: int = Field(ge=1)
    token: str = Field(min_length=1)
    members: dict[str, str] = Field(min_length=1)
    """Maps the name of each initial etcd member to its peer URL."""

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
    """The etcd cluster's membership record, stored in the bucket as `record.json`.

    It identifies the cluster and its initial members. Members with data recreate the record if it is lost.
    """

    state: State
    joined: dict[str, str] | None = None
    """Maps the name of each etcd member to the random ID of the empty disk that it registered.

    A new cluster starts once all members have registered. A member with data of another cluster never registers. The
    value is None if the cluster did not start from empty disks.
    """
    cluster: int = 0
    """ID of the etcd cluster if this membership record was lost and recreated, otherwise 0.

    The ID is normally computed from the record's cluster token. A recreated record has a different token, so it must
    store the ID.
    """

    @property
    def cluster_id(self) -> int:
        return self.cluster or super().cluster_id

    @property
    def begun(self) -> bool:
        """Whether the etcd cluster may have started. If so, a member may already have data of this cluster."""
        return self.state is State.FORMED or self.joined is None or not self.missing

    @property
    def missing(self) -> tuple[str, ...]:
        """Names of the initial members that have not yet registered their empty disk in this record."""
        return tuple(sorted(self.members.keys() - (self.joined or {}).keys()))


class RestoreOrder(Static):
    """Request to start a new etcd cluster from a snapshot, stored in the bucket as `restore.json`."""

    snapshot: str = Field(min_length=1)
    sha256: str
    begins_at: int = 0
    """etcd revision of the first write after the restore. It is higher than all revisions before the restore."""
    bump: int = REVISIONS
    """Number that the restore adds to the snapshot's etcd revision, so that revisions never go backwards."""
    masters: tuple[str, ...] = ()
    """Names of the control plane nodes whose API servers must stop before etcd switches to the restored data."""
    time: float = 0
    """Unix time of the request on the requester's clock. It is informational only."""
    withdrawn: str = ""
    """Reason why the restore was cancelled, or "" if it was not.

    A restore is cancelled if no majority of the members can restore the snapshot.
    """
    restored: dict[str, str] = {}
    """Maps the name of each etcd member to the random ID of its directory for the restored snapshot.

    An entry prevents the member from restoring the snapshot twice.
    """
    finished: bool = False
    """Whether the restored etcd cluster has served requests."""

    def record(self) -> Record:
        """Return the membership record of the etcd cluster that this restore creates.

        The record's state is FORMED from the start, so a member with an empty disk cannot be an initial member. Such a
        member would never receive the snapshot's data, because the Raft logs of the others begin after the snapshot.
        """
        return Record(generation=self.generation, token=self.token, members=self.members, state=State.FORMED)


class Encrypted(Stored):
    """Marker that all Secrets in etcd were re-encrypted with one key, stored in the bucket as `encrypted.json`.

    Without this marker, API servers keep all retired keys for decryption.
    """

    key: str
    generation: int
    """Sequence number of the last etcd restore at the time when the Secrets were re-encrypted.

    It is 0 if there was no restore.
    """


class Lock(Stored):
    """State of a lock, stored as `lock.json`."""

    holder: str
    """Name of the machine that holds the lock, or "" if the lock is free. A replacement machine has the same name."""
    purpose: str
    nonce: str
    """Random value that changes with every write, so that waiting machines can see that the lock was renewed."""
    seconds: float = Field(gt=0)
    """Time without a renewal after which another machine may take over the lock.

    Each waiting machine measures this time on its own clock.
    """

    @model_validator(mode="after")
    def free_has_no_purpose(self) -> Self:
        if not self.holder and self.purpose:
            raise ValueError("the stored lock is invalid, because it has a purpose but no holder")
        return self


class Keys:
    def __init__(self, uid: str) -> None:
        self._prefix = f"clusters/{uid}"
        self.record: Final = f"{self._prefix}/record.json"
        self.restore: Final = f"{self._prefix}/restore.json"
        self.lock: Final = f"{self._prefix}/lock.json"
        self.encrypted: Final = f"{self._prefix}/encrypted.json"
        self.checks: Final = f"{self._prefix}/checks.json"
        self.groups: Final = f"{self._prefix}/groups.json"
        self.audit: Final = f"{self._prefix}/audit/"
        self.all_settings: Final = f"{self._prefix}/settings/"

    def restored(self, generation: int, member: str) -> str:
        """Return the bucket key at which older agents record that a member has restored a snapshot.

        Current agents use `RestoreOrder.restored` instead.
        """
        return f"{self._prefix}/restored/{generation}/{member}"

    def presence(self, machine: str) -> str:
        """Return the bucket key of the JSON object with a machine's details, such as its name and role."""
        return f"{self._prefix}/machines/{machine}.json"

    def settings(self, machine: str) -> str:
        """Return the bucket key at which a machine reports the settings that it currently uses."""
        return f"{self.all_settings}{machine}.json"

    def heartbeat(self, machine: str) -> str:
        """Return the bucket key at which a machine reports its health for `kube-ha status`."""
        return f"{self._prefix}/status/{machine}.json"

    def healed(self, machine: str) -> str:
        """Return the bucket key of the object that records when and why an unhealthy machine was last replaced."""
        return f"{self._prefix}/healed/{machine}.json"


def peer_url(address: str) -> str:
    return f"https://{address}:{PEER_PORT}"
