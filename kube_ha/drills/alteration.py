"""Temporary configuration changes that drills make to a cluster.

Some are deliberate misconfigurations that the drills must detect (negative controls). Another reproduces the setup in
the kubeadm documentation, for comparison. This module only computes the changed configuration and performs no I/O.
"""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from pydantic import BaseModel, ConfigDict

from kube_ha.drills import kubeadm_reference
from kube_ha.node.balancers import haproxy, keepalived
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Paths
from kube_ha.node.etcd import etcd

FOLDER: Final = kubeadm_reference.CHECK_FILE.rsplit("/", 1)[0]
"""Directory on a machine that holds a drill's temporary configuration files.

The directory is not persistent, so a replacement machine starts with the normal configuration.
"""
DROP_IN_PATTERN: Final = "/run/systemd/system/*.d/kube-ha-drill.conf"
"""Glob pattern of the systemd drop-in files that drills create. The files disappear when the machine stops."""


class Balancer(StrEnum):
    OURS = "ours"
    TCP_CHECK = "tcp-check"
    """A misconfigured load balancer whose health check tests only that the API server's port accepts connections."""
    ONE_MASTER = "one-master"
    """A misconfigured load balancer that sends all traffic to the first control plane node."""
    USUAL = "usual"
    """A load balancer that uses the HAProxy and Keepalived configuration from the kubeadm documentation."""


class Alteration(BaseModel):
    """A temporary change that a drill makes to the configuration of etcd, the load balancers or the API servers."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    etcd: dict[str, Any] = {}
    """Options to override in etcd's configuration file."""
    balancer: Balancer = Balancer.OURS
    every_member: bool = False
    """Whether API servers connect to all etcd members directly instead of using the local etcd proxy."""
    unprotected: bool = False
    """Whether the agents restrict no clients, whatever `overload.protect` says."""


KUBEADM_REFERENCE: Final = Alteration(balancer=Balancer.USUAL, every_member=True, unprotected=True)
"""The configuration changes that reproduce the HA setup in the kubeadm documentation, for comparison.

The load balancers are configured as described there, and each API server lists all members in --etcd-servers. The
memory budget stays, so that the cluster survives the comparison.
"""


@dataclass(frozen=True)
class Override:
    """A replacement configuration file for a systemd unit."""

    unit: str
    original_path: str
    """Path of the unit's normal configuration file."""
    content: str

    @property
    def path(self) -> str:
        return f"{FOLDER}/{self.unit}.conf"

    @property
    def drop_in(self) -> str:
        return DROP_IN_PATTERN.replace("*", self.unit)


def overrides(alteration: Alteration, machine: Machine, read: Callable[[str], str]) -> Iterator[Override]:
    """Yield the replacement configuration files that `machine` needs for a drill's configuration change.

    `read` returns the content of a file on that machine.
    """
    if alteration.etcd and machine.carries_member:
        path = str(etcd.Files(Paths().etcd_configuration).configuration)
        yield Override(etcd.UNIT, path, json.dumps(json.loads(read(path)) | alteration.etcd, indent=1))
    if machine.role is not Role.BALANCER or alteration.balancer is Balancer.OURS:
        return
    if alteration.balancer is Balancer.USUAL:
        yield Override(haproxy.UNIT, haproxy.CONFIGURATION, kubeadm_reference.haproxy(machine))
        yield Override(keepalived.UNIT, keepalived.CONFIGURATION, kubeadm_reference.keepalived(machine))
    else:
        change = {Balancer.TCP_CHECK: with_tcp_check, Balancer.ONE_MASTER: with_first_server_only}[alteration.balancer]
        yield Override(haproxy.UNIT, haproxy.CONFIGURATION, change(haproxy.render(machine)))


def with_tcp_check(configuration: str) -> str:
    lines = [
        line for line in configuration.splitlines() if not line.strip().startswith(("option httpchk", "http-check"))
    ]
    return "\n".join(lines).replace(" check-ssl verify none", "") + "\n"


def with_first_server_only(configuration: str) -> str:
    """Return a copy of the HAProxy `configuration` that sends all traffic to the first control plane node.

    The configuration lists each node twice: with a health check, and as a fallback without one (`no-check`). Both
    `server` lines of the first node are kept.
    """
    seen: set[bool] = set()
    lines = []
    for line in configuration.splitlines():
        if line.strip().startswith("server "):
            backup = line.endswith("no-check")
            if backup in seen:
                continue
            seen.add(backup)
        lines.append(line)
    return "\n".join(lines) + "\n"


def drop_in(unit: str, override: Override) -> str:
    """Return a systemd drop-in that makes a service use the configuration file of `override` instead of its own.

    `unit` is the text of the service's unit file.
    """
    command = re.search(r"^ExecStart=(.*)$", unit.replace("\\\n", ""), re.MULTILINE)
    if command is None or override.original_path not in command[1]:
        raise ValueError(
            f"cannot replace the configuration of {override.unit}, because its ExecStart does not refer to"
            f" {override.original_path}:\n{unit}"
        )
    return f"[Service]\nExecStart=\nExecStart={command[1].replace(override.original_path, override.path)}\n"


def etcd_servers(machine: Machine) -> str:
    return ",".join(etcd.client_url(member.address) for member in machine.etcd.members)
