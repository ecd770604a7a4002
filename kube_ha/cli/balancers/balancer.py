"""`kube-ha balancer`: prints the configuration for a user's existing load balancer."""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.control_plane.balancers import citrix, envoy, f5, haproxy, nginx
from kube_ha.control_plane.balancers.front import Front
from kube_ha.node.base.machine import Peer
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.load_balancer import is_ip_address
from kube_ha.settings.stack import NAMESPACE, Settings
from kube_ha.toolchain.progress import print_info

KINDS: Final[Mapping[str, Callable[[Front], str]]] = {
    "haproxy": haproxy.render,
    "nginx": nginx.render,
    "envoy": envoy.render,
    "f5": f5.render,
    "citrix": citrix.render,
}
KINDS_WITH_ADDRESS: Final = ("f5", "citrix")
"""Load balancer products that need an explicit IP address to listen on.

These appliances usually have many addresses, so the generated configuration must name one.
"""


def print_configuration(engine: Engine, kind: str, address: str) -> int:
    settings = configuration.load_settings(engine)
    front = build_frontend(engine.stack, settings, kind, address)
    sys.stdout.write(KINDS[kind](replace(front, nodes=backend_nodes(engine, settings))))
    return 0


def print_setup_reminder(engine: Engine) -> None:
    endpoint = configuration.load_settings(engine).load_balancer.endpoint
    if endpoint is not None and not engine.resources():
        print_info(
            f"the nodes of stack {engine.stack} become ready only after your load balancer at {endpoint}"
            " forwards traffic to them. To print a configuration for the load balancer, run `kube-ha"
            f" balancer --stack {engine.stack} --kind haproxy`"
        )


def build_frontend(stack: str, settings: Settings, kind: str, address: str = "") -> Front:
    """Return a `Front` with the address and port of the user's load balancer. Its list of nodes is empty.

    Args:
        address: IP address of the load balancer, for stacks whose endpoint is a DNS name.

    Raises:
        RefusedError: The stack creates its own load balancer, `kind` is unknown, or the address is missing or invalid.
    """
    endpoint = settings.load_balancer.endpoint
    if endpoint is None:
        raise RefusedError(
            f"stack {stack} does not use an existing load balancer. Set {NAMESPACE}:loadBalancer.endpoint to"
            " your load balancer's address or DNS name"
        )
    if kind not in KINDS:
        raise RefusedError(f"--kind {kind}: expected one of {', '.join(KINDS)}")
    if address and not is_ip_address(address):
        raise RefusedError(f"--address {address}: expected an IPv4 address, such as 192.0.2.10")
    host, _, port = endpoint.partition(":")
    frontend_address = address or settings.load_balancer.external_address
    if frontend_address is None and kind in KINDS_WITH_ADDRESS:
        raise RefusedError(
            f"--kind {kind} needs the IP address of {host}. Pass it with --address, for example --address 192.0.2.10"
        )
    can_reach_agents = settings.cloud in (Cloud.LOCAL, Cloud.HOSTS)
    return Front(stack=stack, address=frontend_address, port=int(port), can_reach_agents=can_reach_agents)


def backend_nodes(engine: Engine, settings: Settings) -> Sequence[Peer]:
    """Return the control plane nodes with their fixed addresses. The stack does not have to be deployed."""
    topology = settings.topology
    reserved = cloud_commands.for_cloud(settings.cloud).reserved_addresses(engine, settings)
    return [Peer(name=master.name, zone=master.zone, address=reserved[master.name]) for master in topology.masters]
