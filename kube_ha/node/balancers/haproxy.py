"""HAProxy configuration for a load balancer that routes to the control plane nodes that pass `/readyz`."""

from collections.abc import Iterable, Sequence
from typing import Final

from kube_ha.node.balancers import dead_sessions
from kube_ha.node.balancers.dead_sessions import UNCHECKED_SUFFIX
from kube_ha.node.base.machine import Machine, Peer, Role
from kube_ha.node.base.timeouts import API_PORT, FRONT, LEADER_CHECK_MILLISECONDS, LEADER_PORT, Haproxy
from kube_ha.node.overload.budget import AHEAD_OF_PODS

METRICS_PORT: Final = 8405
UNIT: Final = "kube-ha-balancer.service"
CONFIGURATION: Final = "/etc/kube-ha/balancer.cfg"
SOCKET: Final = "/run/kube-ha-balancer/admin.sock"
BACKEND: Final = "masters"
CONNECTIONS_PER_CLIENT: Final = 4000
"""Limit for one source address. The descriptor limit of the unit allows about 32,000 connections in all."""


def defaults(timings: Haproxy) -> str:
    return f"""\
defaults
  mode tcp
  timeout connect {timings.timeout_connect}ms
  timeout client 1h
  timeout server 1h
  timeout check {timings.timeout_check}ms
  retries {timings.retries}
  # On every retry another server; without the 1 only the last retry goes elsewhere.
  option redispatch 1
"""


def server_defaults(timings: Haproxy) -> str:
    """Render the health check options for HAProxy's `default-server` line.

    These options do not close connections to failed servers. Load the script from `dead_sessions.py` for that.
    """
    observed = f" observe layer4 error-limit {timings.errors} on-error mark-down" if timings.errors else ""
    return (
        f"inter {timings.inter}ms fastinter {timings.fastinter}ms downinter {timings.downinter}ms"
        f" rise {timings.rise} fall {timings.fall}{observed}"
    )


def servers(peers: Sequence[Peer], port: int) -> str:
    """Render HAProxy's `server` lines in order of preference.

    Each server also gets a backup entry without a health check, which HAProxy uses when all checks fail. Cloud load
    balancers do the same. Servers that are too busy to pass a check may still serve requests, and a faulty check must
    not cause an outage.
    """
    checked = [f"  server {peer.name} {peer.address}:{port}" for peer in peers]
    unchecked = [
        f"  server {peer.name}{UNCHECKED_SUFFIX} {peer.address}:{port} backup no-check no-agent-check" for peer in peers
    ]
    return "\n".join([*checked, "  option allbackups", *unchecked])


def script_path(machine: Machine) -> str:
    """Return the path of the load balancer's Lua script. A control plane node has a second script for etcd's proxy."""
    return "/etc/kube-ha/balancer.lua" if machine.role is Role.MASTER else dead_sessions.SCRIPT


def render(machine: Machine) -> str:
    if machine.balancing is None:
        raise ValueError(
            f"cannot configure HAProxy on {machine.role} {machine.name}: the machine configuration has no"
            " `balancing` section"
        )
    return f"""\
global
  stats socket {SOCKET} mode 600 level admin
  lua-load {script_path(machine)}
{defaults(FRONT)}
frontend api
  # Every address, not the virtual one alone: it is served the moment it arrives, and each balancer can be probed.
  bind :{machine.balancing.port}
  # One client must not use up the connections of all others.
  stick-table type ip size 100k expire 1m store conn_cur
  tcp-request connection track-sc0 src
  tcp-request connection reject if {{ sc0_conn_cur gt {CONNECTIONS_PER_CLIENT} }}
  default_backend {BACKEND}

backend {BACKEND}
  balance roundrobin
  # `etcd-readiness` asks etcd as well: a master whose member has no leader answers after one timeout, not after two.
  option httpchk GET /readyz?exclude=etcd
  http-check expect error-status L7STS ! string [-]shutdown
  # The script that closes connections is more patient with an API server that waits for etcd.
  http-check expect error-status L7RSP ! string [-]etcd-readiness
  http-check expect status 200
  # The check asks whether a master is ready, not who it is: clients verify the API server's certificate end to end.
  default-server check check-ssl verify none {server_defaults(FRONT)}
  # What a master says itself of etcd's leader counts at once; one that says nothing is asked for /readyz alone.
  default-server agent-check agent-port {LEADER_PORT} agent-inter {LEADER_CHECK_MILLISECONDS}ms
{servers(machine.balancing.masters, API_PORT)}

listen metrics
  mode http
  bind {machine.address}:{METRICS_PORT}
  # Otherwise idle connections to this port could use up the limit that it shares with the API.
  maxconn 100
  timeout http-request 5s
  timeout client 10s
  http-request use-service prometheus-exporter if {{ path /metrics }}
"""


def unit(*, description: str, configuration: str, runtime_folder: str, directives: Iterable[str] = ()) -> str:
    """Render a systemd unit for an HAProxy instance that is separate from the distribution's service."""
    extra = "".join(f"{directive}\n" for directive in directives)
    return f"""\
[Unit]
Description={description}
After=network.target
StartLimitIntervalSec=0

[Service]
Type=notify
# Of Debian's package. None of its ports takes root.
User=haproxy
NoNewPrivileges=yes
RuntimeDirectory={runtime_folder}
ExecStartPre=/usr/bin/env haproxy -c -q -f {configuration}
ExecStart=/usr/bin/env haproxy -Ws -f {configuration} -p /run/{runtime_folder}/haproxy.pid
ExecReload=/usr/bin/env haproxy -c -q -f {configuration}
ExecReload=/bin/kill -USR2 $MAINPID
{extra}# A check that is late because this is busy would be taken for a server that is.
Nice=-10
{AHEAD_OF_PODS}OOMScoreAdjust=-999
KillMode=mixed
SuccessExitStatus=143
Restart=always
RestartSec=100ms
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
"""


def up_servers(statistics: str) -> list[str]:
    """Return the names of the servers that are UP in the CSV output of `show stat`."""
    header, *rows = [line.split(",") for line in statistics.splitlines() if line]
    columns = {name.lstrip("# "): index for index, name in enumerate(header)}
    return [
        row[columns["svname"]]
        for row in rows
        if row[columns["pxname"]] == BACKEND
        and row[columns["svname"]] != "BACKEND"
        and row[columns["status"]].startswith("UP")
        # HAProxy also reports "UP" for a server that has not been checked yet.
        and row[columns["check_status"]].lstrip("* ") not in {"", "INI"}
    ]
