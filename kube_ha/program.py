"""A stack's program: settings → topology → control plane → outputs."""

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
    """Register everything that the selected stack's file asks for.

    If the settings are refused, the reason is logged and the program exits.
    """
    # The program ends within seconds and leaves a few MiB of garbage. To look for it among the objects of a cloud's SDK
    # takes up to a second.
    gc.disable()
    stack = pulumi.get_stack()
    file = Path(pulumi.get_root_directory()) / "stacks" / f"Pulumi.{stack}.yaml"
    try:
        plane = control_plane(stack, stack_configuration.CONFIG.get(), file, guard=guard_upgrade)
    except pulumi.RunError as error:
        pulumi.log.error(str(error))
        sys.exit(ERROR_SHOWN)
    base.export(plane)
    if declarations := for_own_balancer(stack, plane):
        pulumi.export("balancer", declarations)


def guard_upgrade(target: str, component: str = "") -> None:
    """Check the cluster and take a snapshot, as `make upgrade` does. Raises `RunError`."""
    if os.environ.get(kubernetes_version.CHECKS, "").strip().lower() not in ("no", "false", "0"):
        from kube_ha.cli import upgrade_by_hand  # noqa: PLC0415 - slow to import, and most runs do not need it

        upgrade_by_hand.guard(target, component)


def for_own_balancer(stack: str, plane: base.ControlPlane) -> dict[str, str]:
    """The declarations for an F5 or a NetScaler, for the nodes of this `up`; nothing without its address."""
    settings: Settings = plane.settings
    endpoint, address = settings.load_balancer.endpoint, settings.load_balancer.own_address
    if endpoint is None or address is None:
        return {}
    at = plane.members_at
    nodes = [Peer(name=one.name, zone=one.zone, address=at[one.name]) for one in plane.topology.masters]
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
    """Validate the settings, compare them with the last update's, and create the platform's control plane.

    Args:
        file: the stack's file, which says how the engine encrypts secrets.
        guard: called with a new Kubernetes version, before the control plane is registered.
        inputs: a public component's settings. Its `opts` have the component as their parent.
        state: the stack's resources, if they were read already.

    Raises:
        RunError: the settings are invalid, or the running control plane cannot change to them.
    """
    try:
        settings = load(config)
        stack_name.check(name, settings.cloud)
        own_backend = pulumi.get_organization() == state_secrets.NO_ORGANIZATION
        state_secrets.check(pulumi.get_stack(), config, file, os.environ, service=not own_backend)
        getting.refuse_mock_providers(settings)
        state = memory.read(memory.own()) if state is None else state
        before = memory.recall(name, state)
        target = kubernetes_version.asked_for(settings, before)
        settings = etcd_version.kept(kubernetes_version.kept(settings, before), before)
        topology = settings.topology
        said = lasting.said(settings, topology)
        lasting.check(said, before)
        if warning := end_of_life.check(settings):
            pulumi.warn(typed(warning))
        workers_version = ""
        if settings.control_plane is Management.SELF_MANAGED:
            given = kubernetes_version.given(settings, before)
            settings = settings.model_copy(update={"kubernetes_version": given.control_plane})
            workers_version = given.workers
            said |= kubernetes_version.remembered(given, before)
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
        saved=before,
        account=providers.account_in(state, name, platform.cloud.account),
        network=inputs.network if inputs else NetworkSource.LITERAL,
        parent=parent,
    )
    plane = platform.component()(name, args, opts)
    if inputs:
        said[memory.SETTINGS] = json.dumps(inputs.settings, sort_keys=True, default=str)
    memory.keep({**said, **plane.to_save}, plane, name, parent=parent, protect=settings.deletion_protection)
    return plane
