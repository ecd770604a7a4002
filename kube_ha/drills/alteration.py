"""Deliberate configuration changes for drills: negative controls, and the kubeadm reference setup.

This module only computes the changed configuration. It performs no I/O.
"""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from pydantic import BaseModel, ConfigDict

from kube_ha.drills import kubeadm_reference
from kube_ha.node.agent.step import Paths
from kube_ha.node.balancers import haproxy, keepalived
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd import etcd

FOLDER: Final = kubeadm_reference.CHECK_FILE.rsplit("/", 1)[0]
"""Directory for changed files. Like the overrides, it is not persistent, so a replaced machine is unaltered."""
DROP_IN_PATTERN: Final = "/run/systemd/system/*.d/kube-ha-drill.conf"
"""Glob pattern of the systemd drop-ins that drills create. They last until the machine stops."""


class Balancer(StrEnum):
    OURS = "ours"
    TCP_CHECK = "tcp-check"
    """The health check only tests that the API server's port accepts connections."""
    ONE_MASTER = "one-master"
    """Only the first control plane node is behind the endpoint."""
    USUAL = "usual"
    """HAProxy and Keepalived as in the kubeadm documentation."""


class Alteration(BaseModel):
    """A deviation from kube-ha's configuration."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    etcd: dict[str, Any] = {}
    """Options to override in etcd's configuration file."""
    balancer: Balancer = Balancer.OURS
    every_member: bool = False
    """Whether API servers connect to all etcd members directly instead of using the local etcd proxy."""


KUBEADM_REFERENCE: Final = Alteration(balancer=Balancer.USUAL, every_member=True)
"""The reference setup: load balancers as in the kubeadm documentation, and all members in --etcd-servers."""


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
    """Yield the overrides that the alteration needs on a machine. `read` reads a file on the machine."""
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
    """Return the HAProxy configuration with only the first checked server and the first unchecked server."""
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
    """Return a drop-in that starts a unit with the replacement file. `unit` is the text of the unit file."""
    command = re.search(r"^ExecStart=(.*)$", unit.replace("\\\n", ""), re.MULTILINE)
    if command is None or override.original_path not in command[1]:
        raise ValueError(f"ExecStart of {override.unit} does not refer to {override.original_path}:\n{unit}")
    return f"[Service]\nExecStart=\nExecStart={command[1].replace(override.original_path, override.path)}\n"


def etcd_servers(machine: Machine) -> str:
    return ",".join(etcd.client_url(member.address) for member in machine.etcd.members)
