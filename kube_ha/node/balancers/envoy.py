"""Envoy in front of the masters: a configuration that stays, and a file of endpoints that the agent rewrites."""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final

from kube_ha.node.balancers.haproxy import METRICS_PORT
from kube_ha.node.balancers.keepalived import proxy_service
from kube_ha.node.boot.machine import Machine
from kube_ha.node.health import API_PORT, FRONT

PROGRAM: Final = "/opt/kube-ha/bin/envoy"
CONFIGURATION: Final = "/etc/kube-ha/envoy/bootstrap.json"
ENDPOINTS: Final = "/etc/kube-ha/envoy/endpoints.json"
"""Envoy reads it again when another file is renamed to it."""
JUDGE: Final = (PROGRAM, "--mode", "validate", "--log-level", "error", "--config-path")

READY: Final = "/ready"
METRICS: Final = "/stats/prometheus"

NAME: Final = "control-plane"
TYPES: Final = "type.googleapis.com/envoy.extensions"
EVERY_ADDRESS: Final = "0.0.0.0"  # noqa: S104 a virtual address is served the moment it arrives

CONNECTIONS: Final = 30_000
"""Envoy's own limit is 1024. Each takes two of the unit's 65536 files."""
BUFFER_BYTES: Final = 64 * 1024
"""For each connection. With Envoy's own 1 MiB a few hundred clients that read slowly take a balancer's memory."""


def render(machine: Machine, root: Path) -> str:
    """The configuration of a balancer whose files are below `root`."""
    source = {"path_config_source": {"path": str(root / ENDPOINTS.lstrip("/"))}}
    masters = {**cluster(FRONT.timeout_connect), "type": "EDS", "eds_cluster_config": {"eds_config": source}}
    document = {
        "node": {"id": machine.name, "cluster": "balancers"},
        "admin": {
            "address": socket(machine.address, METRICS_PORT),
            # Other paths change or stop Envoy, without authentication.
            "allow_paths": [{"exact": READY}, {"exact": METRICS}],
        },
        "static_resources": {"listeners": [listener(API_PORT, idle_seconds=3600)], "clusters": [masters]},
    }
    return json.dumps(document, indent=2)


def endpoints(addresses: Iterable[str]) -> str:
    """The file that says which masters get new connections. One that is left out keeps those that it has."""
    kind = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
    return json.dumps({"resources": [{"@type": kind, **assignment(addresses)}]}, indent=2)


def service(machine: Machine) -> str:
    """Its unit on a balancer, in the place of HAProxy's."""
    ready = f'curl -sf -m 1 --noproxy "*" -o /dev/null http://{machine.address}:{METRICS_PORT}{READY}'
    return proxy_service(f"""\
Type=exec
ExecStart={PROGRAM} --config-path {CONFIGURATION} --concurrency 1 --disable-hot-restart --log-level warn
# Envoy does not tell systemd when it listens, and Keepalived must not take the address before.
ExecStartPost=/bin/sh -c 'until {ready}; do kill -0 $MAINPID || exit 1; sleep 0.05; done'
""")


def listener(port: int, *, idle_seconds: int) -> dict[str, Any]:
    """The listener for clients."""
    proxy = {
        "@type": f"{TYPES}.filters.network.tcp_proxy.v3.TcpProxy",
        "stat_prefix": "kubernetes",
        "cluster": NAME,
        "idle_timeout": f"{idle_seconds}s",
        # Each goes to another node.
        "max_connect_attempts": FRONT.retries,
    }
    return {
        "name": "kubernetes",
        "address": socket(EVERY_ADDRESS, port),
        "per_connection_buffer_limit_bytes": BUFFER_BYTES,
        "filter_chains": [{"filters": [{"name": "envoy.filters.network.tcp_proxy", "typed_config": proxy}]}],
    }


def cluster(connect_milliseconds: int) -> dict[str, Any]:
    """How connections to masters are made, however they are found."""
    return {
        "name": NAME,
        "connect_timeout": seconds(connect_milliseconds),
        "per_connection_buffer_limit_bytes": BUFFER_BYTES,
        "circuit_breakers": {"thresholds": [{"max_connections": CONNECTIONS, "max_pending_requests": CONNECTIONS}]},
    }


def assignment(addresses: Iterable[str]) -> dict[str, Any]:
    """The API servers at these addresses."""
    servers = [{"endpoint": {"address": socket(address, API_PORT)}} for address in addresses]
    return {"cluster_name": NAME, "endpoints": [{"lb_endpoints": servers}]}


def socket(address: str, port: int) -> dict[str, Any]:
    """An address as Envoy writes it."""
    return {"socket_address": {"address": address, "port_value": port}}


def seconds(milliseconds: int) -> str:
    """A duration as protobuf's JSON has it."""
    return f"{milliseconds / 1000:g}s"
