"""The Pulumi program: loads a stack's settings, plans the topology, creates the control plane and exports outputs."""

import gc
import json
import os
import sys
from collections.abc import Callable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import pulumi
from pulumi.runtime import config as stack_configuration

from kube_ha.components import base, providers
from kube_ha.components.configuration import attempted_revision
from kube_ha.components.deployed import Deployed
from kube_ha.components.inputs import NetworkSource, Resolved, without_secrets
from kube_ha.components.registry import PLATFORMS, Management
from kube_ha.control_plane import downloads
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.load_balancers import citrix, f5
from kube_ha.load_balancers.front import Front
from kube_ha.node.boot.machine import Peer
from kube_ha.places import adapt_commands
from kube_ha.settings import (
    end_of_life,
    kubernetes_version,
    pod_security,
    program_versions,
    resolution,
    saved_settings,
    secret_settings,
    stack_name,
    state_secrets,
)
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError, load
from kube_ha.toolchain import debian_lock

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
    if declarations := external_balancer_configs(stack, component):
        pulumi.export("balancer", declarations)


def guard_upgrade(target: str, component: str = "") -> None:
    """Check the cluster's health and take a snapshot before a Kubernetes version change, as `kube-ha upgrade` does.

    Raises:
        RunError: The check or the snapshot failed.
    """
    if not base.is_turned_off(kubernetes_version.CHECKS):
        from kube_ha.cli import upgrade_guard  # noqa: PLC0415 - slow to import, and most runs do not need it

        upgrade_guard.guard(target, component)


def verified_versions(resolved: resolution.Resolution, saved: Mapping[str, Any]) -> StackVersions | None:
    """Return the versions and checksums of a self-managed control plane. Raise RunError if a version does not exist."""
    if (settings := resolved.settings).control_plane is Management.MANAGED:
        return None
    versions = StackVersions(settings, saved)
    if not downloads.is_mocked():
        with downloads.show_progress():
            versions.verify(resolved.workers_version, substitutes=downloads.substitutes_allowed(settings))
    return versions


def warn_about_old_packages(settings: Settings) -> None:
    pinned = datetime.fromisoformat(debian_lock.date_with(settings.debian_snapshot or "")).date()
    if not downloads.is_mocked() and (warning := end_of_life.check_packages(settings, pinned)):
        pulumi.warn(adapt_commands(warning))


def preview_pod_security(settings: Settings, saved: Mapping[str, Any], component: str) -> None:
    """In a preview, list the workloads that a stricter Pod Security level would refuse."""
    is_preview = pulumi.runtime.is_dry_run() and not downloads.is_mocked()
    if (
        is_preview
        and (default := settings.pod_security.enforced)
        and pod_security.is_stricter(settings.pod_security, saved)
    ):
        from kube_ha.cli import pod_security_preview  # noqa: PLC0415 - slow to import, and most runs do not need it

        pod_security_preview.warn(default, component)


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


def control_plane(
    name: str,
    config: Mapping[str, Any],
    file: Path,
    opts: pulumi.ResourceOptions | None = None,
    guard: Callable[[str], None] | None = None,
    *,
    inputs: Resolved | None = None,
    state: Mapping[str, Any] | None = None,
    has_transforms: bool = False,
) -> base.ControlPlane:
    """Validate the settings, compare them with those of the last update, and create the platform's control plane.

    Args:
        file: The stack file, which specifies how Pulumi encrypts secrets.
        guard: Function that checks a Kubernetes version change. It runs before the control plane is registered.
        inputs: The arguments of the kube-ha component, if a user's program created one. That component is then the
            parent in `opts`.
        state: The stack's resources, if they were already read.
        has_transforms: Whether the user passed transforms to the kube-ha component.

    Raises:
        RunError: The settings are invalid, or they cannot be applied to the running control plane.
    """
    try:
        settings = load(config)
        stack_name.check(name, settings.cloud)
        own_backend = pulumi.get_organization() == state_secrets.NO_ORGANIZATION
        state_secrets.check(pulumi.get_stack(), config, file, os.environ, service=not own_backend)
        if inputs is None:
            secret_errors = secret_settings.stack_file_errors(state_secrets.read(file).get("config") or {}, NAMESPACE)
            if lines := "\n".join(secret_errors):
                raise SettingsError(lines)
        downloads.refuse_mock_providers(settings)
        state = saved_settings.read_state(saved_settings.current_stack()) if state is None else state
        saved = saved_settings.load(name, state)
        target = kubernetes_version.requested_change(settings, saved)
        resolved = resolution.resolve(settings, saved, pulumi.warn)
        if not target and program_versions.has_named_upgrade(settings, saved):
            target = resolved.settings.kubernetes_version
    except ValueError as error:
        raise pulumi.RunError(adapt_commands(f"stack {name}:\n{error}")) from None
    versions = verified_versions(resolved, saved)
    if guard and target:
        guard(target)
    warn_about_old_packages(resolved.settings)
    preview_pod_security(settings, saved, name if inputs else "")

    settings, to_save = resolved.settings, dict(resolved.to_save)
    platform = PLATFORMS[settings.cloud, settings.control_plane]
    parent = opts.parent if inputs and opts else None
    args = base.ControlPlaneArgs(
        settings=settings,
        topology=resolved.topology,
        workers_version=resolved.workers_version,
        saved=saved,
        versions=versions,
        deployed=Deployed.from_state(state, name),
        configuration=resolved.configuration,
        attempted_revision=attempted_revision(state, name),
        account=providers.account_in(state, name, platform.cloud.account),
        network=inputs.network if inputs else NetworkSource.LITERAL,
        parent=parent,
        has_transforms=has_transforms,
    )
    component = platform.component()(name, args, opts)
    if inputs:
        to_save[saved_settings.SETTINGS] = json.dumps(without_secrets(inputs.settings), sort_keys=True, default=str)
    saved_settings.save(
        {**to_save, **component.to_save}, component, name, parent=parent, protect=settings.deletion_protection
    )
    return component
