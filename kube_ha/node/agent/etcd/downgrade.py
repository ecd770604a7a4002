"""Has etcd's members ready for the version that the stack wants, before one of them gets it (`node/etcd/downgrade`)."""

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
"""etcd's error for data that a newer version has written."""


def prepare(context: Context, *, joins: bool = False) -> None:
    """Called under the cluster's lock: while all others are well, or when this member `joins` and is not listed.

    Raises:
        NotYetError: etcd would not start in that version now; tried again later.
        CloudError: the store does not say which one is wanted.
    """
    told = size.read(context.cloud)
    if told is None or told.etcd is None or not context.machine.carries_member:
        return
    etcdctl, endpoints = client(context, own=not joins)
    try:
        match task(minor(told.etcd), list(members(etcdctl, endpoints))):
            case Task.NOTHING:
                return
            case Task.ENABLE:
                etcdctl.enable_downgrade(endpoints, told.etcd)
                context.log("etcd", f"its members were told to go back to {told.etcd}")
            case Task.CANCEL:
                etcdctl.cancel_downgrade(endpoints)
                context.log("etcd", "its members were told to go back no further")
            case Task.WAIT:
                pass
    except EtcdctlError as error:
        raise NotYetError(str(error)) from None
    raise NotYetError(f"waiting until etcd's data is in a format that {told.etcd} opens")


def came_too_early(context: Context, output: str) -> bool:
    """Whether this machine got the older etcd that the stack wants before its data was ready, as one does that dies in
    that moment; `output` is etcd's. The others change no format while it is listed and away, so it has to join anew.

    Raises:
        NotYetError: it did, and nobody else has the data.
    """
    if not TOO_NEW.search(output) or (told := size.read(context.cloud)) is None or told.etcd is None:
        return False
    others = list(members(*client(context, own=False)))
    if not others:
        raise NotYetError("a newer etcd wrote this data: set kube-ha:etcd.version to what it was, then go back again")
    return any(one.version > minor(told.etcd) for one in others)


def client(context: Context, *, own: bool) -> tuple[Etcdctl, list[str]]:
    """etcdctl, and the members' endpoints with this machine's or without."""
    asked = [one for one in context.machine.etcd.members if own or one.name != context.machine.name]
    etcdctl = client_of(context.paths.binaries, Files(context.paths.etcd_configuration))
    return etcdctl, [client_url(one.address) for one in asked]


def members(etcdctl: Etcdctl, endpoints: list[str]) -> Iterator[Member]:
    """Those that answer. A machine whose own does not may be replaced all the more."""
    for endpoint in endpoints:
        with suppress(EtcdctlError):
            said = etcdctl.status(endpoint)
            yield Member(minor(said.version), minor(said.storage_version), minor(said.downgrade_target) or None)
