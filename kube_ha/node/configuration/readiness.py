"""Decide whether this machine may restart some of its parts now."""

from collections.abc import Mapping, Sequence

from kube_ha.node.backup.restore_step import Orders
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.configuration import Part
from kube_ha.node.etcd import health
from kube_ha.node.etcd.health import Health
from kube_ha.node.healing import other_machines
from kube_ha.node.kubernetes import phases
from kube_ha.node.kubernetes.api_server import not_ready


def reason_to_wait(context: Context, parts: Sequence[Part]) -> str:
    """Return why a restart of `parts` must wait, or an empty string.

    A machine normally waits until all others are healthy. An unhealthy machine need not wait, because the new
    configuration may be the repair that all of them need.
    """
    machine = context.machine
    if Orders().unfinished(context) is not None:
        return "a restore of etcd is running"
    members = {member.name: health.observe(member.address) for member in machine.etcd.members}
    if Part.ETCD in parts and not members[machine.name].is_serving:
        return "" if parts == [Part.ETCD] or machine.role is Role.MEMBER else _setup_reason(context)
    if not any(member.is_serving for member in members.values()):
        return "etcd has no quorum"
    if machine.role is Role.MASTER:
        if reason := _setup_reason(context):
            return reason
        if Part.ETCD not in parts and _needs_repair(context):
            return ""
    is_full = Part.ETCD in parts and members[machine.name].is_full
    return quorum_reason(members) if is_full else other_machines.describe_blocking(context)


def quorum_reason(members: Mapping[str, Health]) -> str:
    """Judge the quorum alone. A full etcd makes every machine unhealthy, and a larger quota is its remedy."""
    down = [name for name, member in members.items() if not member.is_voter]
    can_spare_one = len(members) - len(down) - 1 > len(members) // 2
    return "" if can_spare_one else ", ".join(f"etcd member {name} is down or still a learner" for name in down)


def _needs_repair(context: Context) -> bool:
    """Return whether this node is unhealthy, and is not the only one that serves the API."""
    address, authority = context.machine.address, context.paths.authority
    if not_ready(address, authority) is not None:
        return True
    return not other_machines.is_ready(address) and any(
        not_ready(other, authority) is None for other in other_machines.control_plane_addresses(context)
    )


def _setup_reason(context: Context) -> str:
    return "" if phases.fingerprint_file(context).is_file() else "this node is still being set up"
