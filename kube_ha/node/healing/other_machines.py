"""Check whether the cluster's other machines are healthy, before this machine stops serving."""

import json
from collections.abc import Mapping
from typing import Any

from kube_ha.node.base import size
from kube_ha.node.base.common_objects import read_record
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.etcd import health
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.agent_status import Status, fetch_status
from kube_ha.node.overload.subjects import ETCD_FULL, LACK_OF_MEMORY


def describe_unhealthy(context: Context) -> str:
    """Describe the other machines that are not ready. Return an empty string if all are ready."""
    machine = context.machine
    stack = size.read(context.cloud)
    if stack is not None and (listed := [name for name in recorded_members(context) or () if stack.is_removed(name)]):
        return f"etcd still lists members that were removed from the stack: {', '.join(listed)}"
    registrations = _registrations(context, stack)
    ready = {
        entry["machine"]: entry["machine"] == machine.name or is_ready(entry["address"]) for entry in registrations
    }
    desired_count = machine.kubernetes.masters if stack is None else stack.masters
    masters = {entry["machine"] for entry in registrations if entry["role"] == Role.MASTER}
    if len(masters) > desired_count and sum(ready[name] for name in masters) >= desired_count:
        # Enough nodes are ready, so the rest were removed in a scale-down. Never drop a node with an etcd member.
        removed = {name for name in masters if not ready[name] and machine.etcd.member(name) is None}
        masters -= removed
        for name in removed:
            _delete_records(context, name)
            del ready[name]
    problems = [f"{name} is not ready" for name, healthy in ready.items() if not healthy]
    if len(masters) < desired_count:
        problems.append(
            f"only {len(masters)} of {desired_count} control plane nodes have registered their address in the bucket"
        )
    # A host can move to another address before this machine's own document says so.
    moved = (stack and machine.platform.updates_in_place and stack.members) or {}
    for member in machine.etcd.members:
        stays = member.name != machine.name and not (stack and stack.is_removed(member.name))
        if stays and not health.is_healthy_voter(moved.get(member.name, member.address)):
            problems.append(f"etcd member {member.name} is unhealthy or still a learner")
    return ", ".join(problems)


def describe_blocking(context: Context) -> str:
    """Like `describe_unhealthy`, but let machines go ahead that would wait for each other because of a common fault.

    The change may be the remedy, such as a larger machine or a corrected health check script.
    """
    problems = describe_unhealthy(context)
    lacks_memory = problems and any(subject in context.warnings for subject in LACK_OF_MEMORY)
    if not problems or not (lacks_memory or context.probe_failure):
        return problems
    name = context.machine.name
    statuses = {
        entry["machine"]: fetch_status(entry["address"])
        for entry in _registrations(context, None)
        if entry["role"] != Role.BALANCER
    }
    voters = {member.name: health.is_healthy_voter(member.address) for member in context.machine.etcd.members}
    # A full etcd fails the health check, but needs a larger quota first. No new machine could become ready.
    return "" if ETCD_FULL not in context.warnings and shares_fault(name, statuses, voters) else problems


def shares_fault(name: str, statuses: Mapping[str, Status | None], voters: Mapping[str, bool]) -> bool:
    """Return whether a machine can stop without making a common fault worse.

    Args:
        name: The machine's name.
        statuses: The status of each control plane node and etcd machine, or None if its agent does not respond.
        voters: Whether each etcd member is a healthy voter.
    """
    own, known = statuses.get(name), [status for status in statuses.values() if status]
    if own is None or len(known) < len(statuses) or (voters.get(name) and not all(voters.values())):
        return False
    if own.ready:
        return not own.fit and all(status.ready for status in known)
    # Without a quorum, even a machine that has enough memory cannot become ready.
    others_share = all(status.ready or status.lacks_memory for status in known)
    return own.lacks_memory and (others_share or not any(voters.values()))


def is_ready(address: str) -> bool:
    return _is_fit(fetch_status(address))


def control_plane_addresses(context: Context) -> list[str]:
    """Return the addresses of the other control plane nodes."""
    entries = (entry for entry in _registrations(context, None) if entry["machine"] != context.machine.name)
    return [entry["address"] for entry in entries if entry["role"] == Role.MASTER]


def control_plane_statuses(context: Context) -> list[Status]:
    """Return the status of each other control plane node whose agent responds."""
    return [status for status in map(fetch_status, control_plane_addresses(context)) if status]


def _registrations(context: Context, stack: size.Size | None) -> list[dict[str, Any]]:
    """Return each machine's registration (name, role and address), which its agent wrote to the bucket.

    First delete the registrations of etcd members that the stack no longer includes.
    """
    prefix = Keys(context.machine.uid).presence("").removesuffix(".json")
    registrations = [json.loads(context.cloud.get(entry.key)[0]) for entry in context.cloud.list(prefix)]
    removed = [
        entry["machine"]
        for entry in registrations
        if stack and entry.get("member") and stack.is_removed(entry["machine"])
    ]
    for name in removed:
        _delete_records(context, name)
    return [entry for entry in registrations if entry["machine"] not in removed]


def recorded_members(context: Context) -> list[str] | None:
    record, _ = read_record(context.cloud, context.machine.uid)
    return None if record is None else sorted(record.members)


def _delete_records(context: Context, name: str) -> None:
    """Delete a removed machine's registered address and the record of its last replacement from the bucket.

    If the machine is in fact still running, its agent registers the address again.
    """
    keys = Keys(context.machine.uid)
    for key in (keys.presence(name), keys.healed(name)):
        context.cloud.delete(key)
    context.log(
        "rolling",
        f"machine {name} is no longer in the stack, so the agent deleted its address and replacement history"
        " from the bucket",
    )


def _is_fit(status: Status | None) -> bool:
    return status is not None and status.ready and status.fit
