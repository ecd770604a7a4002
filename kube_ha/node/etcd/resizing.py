"""Removes etcd members that the stack no longer includes, and updates the cluster's membership record in the bucket.

The remaining members do the removal, whether or not the removed machine is still running. A machine counts toward the
quorum until its member is removed, so `healing/rolling.py` asks the cloud to delay the machine's termination.
"""

from collections.abc import Mapping
from contextlib import suppress

from kube_ha.node.base.cloud import ConflictError
from kube_ha.node.base.common_objects import read_order, read_record
from kube_ha.node.etcd.joining import Joining
from kube_ha.node.etcd.membership import Quorum
from kube_ha.node.etcd.record import Keys, State


class Resizing:
    def __init__(self) -> None:
        self._settled: Mapping[str, str] | None = None
        """The desired etcd members (name to peer URL) when they last matched the actual members. The agent skips
        further checks until the desired members change.
        """

    def tick(self, joining: Joining) -> None:
        """Remove the etcd members that the stack no longer includes, one at a time and only if the rest keep quorum.

        Raises:
            NotYetError, CloudError, LockLostError, EtcdctlError: The caller should retry later.
        """
        stack = joining.stack()
        if stack is None or stack == self._settled or (quorum := members(joining, stack)) is None:
            return
        if quorum.obsolete_members(stack):
            joining.before_change()
            with joining.locked():
                while remove_next_member(joining):
                    pass
        elif record_voters(joining, quorum).keys() == stack.keys():
            self._settled = stack


def members(joining: Joining, stack: Mapping[str, str]) -> Quorum | None:
    """Return etcd's current members. Return None during a restore, or if this machine is no longer in the stack."""
    record, _ = read_record(joining.store, joining.uid)
    order = read_order(joining.store, joining.uid)
    if record is None or joining.member not in stack:
        return None
    if order is not None and order.generation >= record.generation and not order.finished:
        return None
    return joining.cluster.own_quorum(record)


def remove_next_member(joining: Joining) -> bool:
    """Remove one etcd member that the stack no longer includes, and return whether a member was removed.

    The caller must hold the cluster-wide lock.
    """
    # Check again before each removal, because the stack may have changed and each removal shrinks the quorum.
    stack = joining.stack() or {}
    if not stack or (quorum := members(joining, stack)) is None:
        return False
    record_voters(joining, quorum, removing=True)
    if (member := quorum.next_removal(stack)) is None:
        return False
    joining.cluster.take_lead(member)
    joining.retry_change(lambda: joining.cluster.remove(member.member_id))
    joining.log(f"removed {member.name or member.peer_url} from etcd because it is no longer in the stack")
    return True


def record_voters(joining: Joining, quorum: Quorum, *, removing: bool = False) -> Mapping[str, str]:
    """Write etcd's voting members to the cluster's membership record in the bucket. Return their peer URLs by name.

    Pass `removing=True` before removing a member. The record then also marks the cluster as bootstrapped. This stops a
    machine with an empty disk from bootstrapping the cluster again.
    """
    voters = {member.name: member.peer_url for member in quorum.members if member.name and not member.learner}
    record, etag = read_record(joining.store, joining.uid)
    if record is None or (record.members == voters and (record.state is State.FORMED or not removing)):
        return voters
    # Store the cluster ID, because it was derived from the initial members.
    changes = {"members": voters, "cluster": record.cluster_id, "state": State.FORMED, "joined": None}
    with suppress(ConflictError):
        joining.store.put(Keys(joining.uid).record, record.model_copy(update=changes).encode(), if_match=etag)
    return voters
