"""The Pulumi program: creates the control plane of a stack file, and exports its outputs."""

import gc
import sys
from pathlib import Path
from typing import Final

import pulumi
from pulumi.runtime import config as stack_configuration

from kube_ha.components import base
from kube_ha.components.creation import control_plane
from kube_ha.control_plane.balancers import citrix, f5
from kube_ha.control_plane.balancers.front import Front
from kube_ha.node.base.machine import Peer
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.interruption import exit_promptly_on_interrupt

ERROR_SHOWN: Final = 32
"""Exit status that tells Pulumi's language host not to add a line about an unhandled error."""


def run() -> None:
    """Register the resources of the selected stack.

    If the settings are invalid, log the reason and exit.
    """
    exit_promptly_on_interrupt()
    # The program runs for seconds and leaves only a few MiB of garbage. Scanning the objects of a cloud SDK for that
    # garbage would take up to a second.
    gc.disable()
    stack = pulumi.get_stack()
    file = Path(pulumi.get_root_directory()) / "stacks" / f"Pulumi.{stack}.yaml"
    try:
        component = control_plane(stack, stack_configuration.CONFIG.get(), file)
    except pulumi.RunError as error:
        pulumi.log.error(str(error))
        sys.exit(ERROR_SHOWN)
    base.export(component)
    if declarations := external_balancer_configs(stack, component):
        pulumi.export("balancer", declarations)


def external_balancer_configs(stack: str, component: base.ControlPlane) -> dict[str, str]:
    """Return F5 and NetScaler configurations for the user's own load balancer in front of the control plane nodes.

    The result is empty if the settings contain no IP address for that load balancer.
    """
    settings: Settings = component.settings
    endpoint, address = settings.load_balancer.endpoint, settings.load_balancer.external_address
    if endpoint is None or address is None:
        return {}
    addresses = component.member_addresses
    nodes = [
        Peer(name=machine.name, zone=machine.zone, address=addresses[machine.name])
        for machine in component.topology.masters
    ]
    front = Front(stack=stack, address=address, port=int(endpoint.partition(":")[2]), nodes=nodes)
    return {"f5": f5.render(front), "citrix": citrix.render(front)}
