"""`make balancer`: the configuration of the load balancer that a team has already, for the stack as its file has it."""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from kube_ha.cli import cloud_commands, configuration
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud
from kube_ha.load_balancers import citrix, envoy, f5, haproxy, nginx
from kube_ha.load_balancers.front import Front
from kube_ha.node.boot.machine import Peer
from kube_ha.settings.load_balancer import numeric
from kube_ha.settings.stack import NAMESPACE, Settings
from kube_ha.toolchain.progress import say

KINDS: Final[Mapping[str, Callable[[Front], str]]] = {
    "haproxy": haproxy.render,
    "nginx": nginx.render,
    "envoy": envoy.render,
    "f5": f5.render,
    "citrix": citrix.render,
}
ADDRESSED: Final = ("f5", "citrix")
"""Those that serve many addresses, and are told which."""


def show(engine: Engine, kind: str, address: str) -> int:
    """Print it; the exit status."""
    settings = configuration.settings(engine)
    front = told(engine.stack, settings, kind, address)
    sys.stdout.write(KINDS[kind](replace(front, nodes=nodes(engine, settings))))
    return 0


def remind(engine: Engine) -> None:
    """Before the first `up` of a stack whose load balancer is a team's own: its nodes wait for it."""
    endpoint = configuration.settings(engine).load_balancer.endpoint
    if endpoint is not None and not engine.resources():
        say(
            f"the nodes of {engine.stack} become ready once {endpoint} leads to them:"
            f" make balancer STACK={engine.stack} KIND=haproxy"
        )


def told(stack: str, settings: Settings, kind: str, address: str = "") -> Front:
    """The load balancer's settings but for the nodes; `address` is its own, if the stack's file has its name.

    Raises:
        RefusedError: the stack makes its own, no such kind is known, or its address is missing.
    """
    endpoint = settings.load_balancer.endpoint
    if endpoint is None:
        raise RefusedError(
            f"stack {stack} has no load balancer of yours: set {NAMESPACE}:loadBalancer.endpoint to its address or name"
        )
    if kind not in KINDS:
        raise RefusedError(f"KIND={kind}: accepted: {', '.join(KINDS)}")
    if address and not numeric(address):
        raise RefusedError(f"ADDRESS={address}: expected an IPv4 address, such as 192.0.2.10")
    host, _, port = endpoint.partition(":")
    own = address or settings.load_balancer.own_address
    if own is None and kind in ADDRESSED:
        raise RefusedError(f"KIND={kind} takes the address that {host} stands for: ADDRESS=192.0.2.10")
    return Front(stack=stack, address=own, port=int(port), asks_agents=settings.cloud is Cloud.LOCAL)


def nodes(engine: Engine, settings: Settings) -> Sequence[Peer]:
    """The control plane nodes that the stack has once it is up."""
    topology = settings.topology
    reserved = cloud_commands.of(settings.cloud).reserved_addresses(engine, settings)
    return [Peer(name=master.name, zone=master.zone, address=reserved[master.name]) for master in topology.masters]
