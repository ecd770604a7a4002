"""The Pulumi program: loads a stack's settings, plans the topology, creates the control plane and exports outputs."""

import gc
import json
import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

import pulumi
from pulumi.runtime import config as stack_configuration

from kube_ha.components import base, providers
from kube_ha.components.inputs import NetworkSource, Resolved
from kube_ha.components.registry import PLATFORMS, Management
from kube_ha.control_plane import getting
from kube_ha.load_balancers import citrix, f5
from kube_ha.load_balancers.front import Front
from kube_ha.node.boot.machine import Peer
from kube_ha.places import typed
from kube_ha.settings import end_of_life, etcd_version, kubernetes_version, lasting, memory, stack_name, state_secrets
from kube_ha.settings.stack import Settings, load

ERROR_SHOWN: Final = 32
"""Exit status that tells Pulumi's language host not to add a line about an unhandled error."""


def run() -> None:
    """Register the resources of the selected stack.

    If the settings are invalid, log the reason and exit.
    """
    # The program runs for seconds and leaves only a few MiB of garbage. Scanning the objects of a cloud SDK for that
    # garbage would take up to a second.
    gc.disable()
    stack = pulumi.get_stack()
    file = Path(pulumi.get_root_directory()) / "stacks" / f"Pulumi.{stack}.yaml"
    try:
        component = control_plane(stack, stack_configuration.CONFIG.get(), file, guard=guard_upgrade)
    except pulumi.RunError as error:
        pulumi.log.error(str(error))
        sys.exit(ERROR_SHOWN)
    base.export(component)
    if declarations := for_own_balancer(stack, component):
        pulumi.export("balancer", declarations)


def guard_upgrade(target: str, component: str = "") -> None:
    """Check the cluster and take a snapshot, as `kube-ha upgrade` does. Raise `RunError` if that fails."""
    if os.environ.get(kubernetes_version.CHECKS, "").strip().lower() not in ("no", "false", "0"):
        from kube_ha.cli import upgrade_by_hand  # noqa: PLC0415 - slow to import, and most runs do not need it

        upgrade_by_hand.guard(target, component)


def for_own_balancer(stack: str, plane: base.ControlPlane) -> dict[str, str]:
    """Return F5 and NetScaler configurations for the current nodes, if the user's load balancer address is set."""
    settings: Settings = plane.settings
    endpoint, address = settings.load_balancer.endpoint, settings.load_balancer.own_address
    if endpoint is None or address is None:
        return {}
    addresses = plane.members_at
    nodes = [
        Peer(name=machine.name, zone=machine.zone, address=addresses[machine.name])
        for machine in plane.topology.masters
    ]
    front = Front(stack=stack, address=address, port=int(endpoint.partition(":")[2]), nodes=nodes)
    return {"f5": f5.render(front), "citrix": citrix.render(front)}


def control_plane(
    name: str,
    config: Mapping[str, Any],
    file: Path,
    opts: pulumi.ResourceOptions | None = None,
    guard: Callable[[str], None] | None = None,
    *,
    inputs: Resolved | None = None,
    state: Mapping[str, Any] | None = None,
) -> base.ControlPlane:
    """Validate the settings, compare them with the saved settings, and create the platform's control plane.

    Args:
        file: The stack file, which specifies how Pulumi encrypts secrets.
        guard: Function that is called with a new Kubernetes version before the control plane is registered.
        inputs: The settings of a public component. In that case, `opts` has the component as its parent.
        state: The stack's resources, if they were already read.

    Raises:
        RunError: The settings are invalid, or they cannot be applied to the running control plane.
    """
    try:
        settings = load(config)
        stack_name.check(name, settings.cloud)
        own_backend = pulumi.get_organization() == state_secrets.NO_ORGANIZATION
        state_secrets.check(pulumi.get_stack(), config, file, os.environ, service=not own_backend)
        getting.refuse_mock_providers(settings)
        state = memory.read(memory.own()) if state is None else state
        saved = memory.recall(name, state)
        target = kubernetes_version.asked_for(settings, saved)
        settings = etcd_version.kept(kubernetes_version.kept(settings, saved), saved)
        topology = settings.topology
        to_save = lasting.said(settings, topology)
        lasting.check(to_save, saved)
        if warning := end_of_life.check(settings):
            pulumi.warn(typed(warning))
        workers_version = ""
        if settings.control_plane is Management.SELF_MANAGED:
            versions = kubernetes_version.given(settings, saved)
            settings = settings.model_copy(update={"kubernetes_version": versions.control_plane})
            workers_version = versions.workers
            to_save |= kubernetes_version.remembered(versions, saved)
    except ValueError as error:
        raise pulumi.RunError(typed(f"stack {name}:\n{error}")) from None
    if guard and target:
        guard(target)

    platform = PLATFORMS[settings.cloud, settings.control_plane]
    parent = opts.parent if inputs and opts else None
    args = base.ControlPlaneArgs(
        settings=settings,
        topology=topology,
        workers_version=workers_version,
        saved=saved,
        account=providers.account_in(state, name, platform.cloud.account),
        network=inputs.network if inputs else NetworkSource.LITERAL,
        parent=parent,
    )
    component = platform.component()(name, args, opts)
    if inputs:
        to_save[memory.SETTINGS] = json.dumps(inputs.settings, sort_keys=True, default=str)
    memory.keep({**to_save, **component.to_save}, component, name, parent=parent, protect=settings.deletion_protection)
    return component
