"""Enables or cancels an etcd downgrade before a machine is replaced, so that the new machine's etcd can read the data.

The module `node/etcd/downgrade` decides which action is needed.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from kube_ha.node.agent.etcd.cluster import etcdctl as client_of
from kube_ha.node.agent.etcd.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.agent.step import Context, NotYetError
from kube_ha.node.boot import size
from kube_ha.node.etcd.downgrade import Member, Task, minor, task
from kube_ha.node.etcd.etcd import Files, client_url

TOO_NEW: Final = re.compile(r"invalid downgrade; server version is lower|version \S+ is not supported")
"""Pattern of etcd's errors for data that a newer version wrote."""


def prepare(context: Context, *, joins: bool = False) -> None:
    """Enable or cancel an etcd downgrade as needed. Return normally only if the stack's etcd version can read the data.

    The caller must hold the cluster-wide lock. Also, either all other members must be healthy, or this member must be
    about to join and not be in the member list. Set `joins` in the second case.

    Raises:
        NotYetError: The stack's etcd version cannot read the data yet.
        CloudError: The stack's etcd version cannot be read from the object store.
    """
    desired = size.read(context.cloud)
    if desired is None or desired.etcd is None or not context.machine.carries_member:
        return
    etcdctl, endpoints = client(context, own=not joins)
    try:
        match task(minor(desired.etcd), list(members(etcdctl, endpoints))):
            case Task.NOTHING:
                return
            case Task.ENABLE:
                etcdctl.enable_downgrade(endpoints, desired.etcd)
                context.log("etcd", f"enabled the downgrade to {desired.etcd}")
            case Task.CANCEL:
                etcdctl.cancel_downgrade(endpoints)
                context.log("etcd", "cancelled the downgrade")
            case Task.WAIT:
                pass
    except EtcdctlError as error:
        raise NotYetError(str(error)) from None
    raise NotYetError(f"waiting for etcd to convert its data to a format that version {desired.etcd} can open")


def was_downgraded_too_early(context: Context, output: str) -> bool:
    """Return whether this machine was downgraded to an older etcd before the cluster converted its data format.

    `output` is etcd's log. This happens if a machine fails and is replaced at the start of a downgrade. The other
    members do not convert their data while this member is in the member list but down, so this member must leave and
    join again.

    Raises:
        NotYetError: The data format is too new, and no other member is available.
    """
    if not TOO_NEW.search(output) or (desired := size.read(context.cloud)) is None or desired.etcd is None:
        return False
    others = list(members(*client(context, own=False)))
    if not others:
        raise NotYetError(
            "a newer etcd version wrote this data. Set kube-ha:etcd.version to its previous value, then retry"
            " the downgrade"
        )
    return any(member.version > minor(desired.etcd) for member in others)


def client(context: Context, *, own: bool) -> tuple[Etcdctl, list[str]]:
    selected = [member for member in context.machine.etcd.members if own or member.name != context.machine.name]
    etcdctl = client_of(context.paths.binaries, Files(context.paths.etcd_configuration))
    return etcdctl, [client_url(member.address) for member in selected]


def members(etcdctl: Etcdctl, endpoints: list[str]) -> Iterator[Member]:
    """Yield the version information of each etcd member that responds.

    Members that do not respond are skipped, because a failed member must not block its own replacement.
    """
    for endpoint in endpoints:
        with suppress(EtcdctlError):
            status = etcdctl.status(endpoint)
            yield Member(minor(status.version), minor(status.storage_version), minor(status.downgrade_target) or None)
