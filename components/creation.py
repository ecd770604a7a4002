"""Validate the settings, compare them with those of the last update, and create a platform's control plane."""

import json
import os
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pulumi

from kube_ha.components import base, providers, running_cluster
from kube_ha.components.configuration import attempted_revision
from kube_ha.components.deployed import Deployed
from kube_ha.components.inputs import NetworkSource, Resolved, without_secrets
from kube_ha.components.rotation import guard_rotation
from kube_ha.components.steps import Steps, StepsArgs
from kube_ha.control_plane import downloads, own_providers, resolution, retention
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.operations import steps
from kube_ha.operations.stack import final_steps
from kube_ha.places import adapt_commands
from kube_ha.platforms.platform_spec import describe_missing_extra
from kube_ha.platforms.registry import PLATFORMS, Management
from kube_ha.settings import pod_security
from kube_ha.settings.rules import stack_name
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError, load
from kube_ha.settings.state import saved_settings, secret_settings, state_secrets
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions import end_of_life, kubernetes_version, program_versions
from kube_ha.toolchain.debian import debian_lock

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster


def prepare_upgrade(cluster: Callable[[], Cluster], target: str) -> None:
    """Check the cluster and take a snapshot before a version change. Raise RunError if either fails."""
    if base.is_turned_off(kubernetes_version.CHECKS) or downloads.is_mocked():
        return
    from kube_ha.operations.upgrades import guard  # noqa: PLC0415 - rarely needed

    with running_cluster.reported(cluster().name):
        guard.prepare(cluster(), target, running_cluster.report, preview=pulumi.runtime.is_dry_run())


def verified_versions(resolved: resolution.Resolution, saved: Saved) -> StackVersions | None:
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


def preview_pod_security(settings: Settings, saved: Saved, cluster: Callable[[], Cluster]) -> None:
    """In a preview, list the workloads that a stricter Pod Security level would refuse."""
    is_preview = pulumi.runtime.is_dry_run() and not downloads.is_mocked()
    if (
        is_preview
        and (default := settings.pod_security.enforced)
        and pod_security.is_stricter(settings.pod_security, saved)
    ):
        from kube_ha.operations.checks.pod_security import preview  # noqa: PLC0415 - rarely needed

        with running_cluster.reported(cluster().name):
            preview(cluster(), default, running_cluster.report)


def preview_retention(settings: Settings, saved: Saved, deployed: Deployed, cluster: Callable[[], Cluster]) -> None:
    """In a preview, count the snapshots that a shorter retention would delete."""
    if not pulumi.runtime.is_dry_run() or downloads.is_mocked() or settings.control_plane is Management.MANAGED:
        return
    old = retention.running_plan(saved, map(running_cluster.reveal, deployed.resources.values()))
    if old and retention.is_shorter(old, new := retention.plan_of(settings)):
        from kube_ha.operations.backup.retention_preview import preview  # noqa: PLC0415 - rarely needed

        with running_cluster.reported(cluster().name):
            preview(cluster(), old, new)


def run_steps(
    component: base.ControlPlane, cluster: Callable[[], Cluster], resources: Sequence[pulumi.Resource]
) -> None:
    cluster_id, kubeconfig = component.steps_inputs()
    args = StepsArgs(
        steps=[*component.steps, final_steps.application_checks(component.args.saved)],
        recorded=component.args.deployed.outputs(steps.TYPE, component.name),
        cluster=cluster,
        cluster_id=cluster_id,
        kubeconfig=kubeconfig,
        resources=resources,
        versions=steps.versions_of(component.declared),
    )
    prepared = Steps(component.name, args, component.child).prepared
    # A stack file has no workloads, and its kubeconfig must be exported even if a step fails. In a preview, a known
    # kubeconfig must stay known.
    if component.args.parent and downloads.is_real_update() and any(step.before_workloads for step in component.steps):
        component.kubeconfig = pulumi.Output.all(component.kubeconfig, prepared).apply(lambda values: str(values[0]))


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
        guard: Function that replaces the checks and the snapshot before a version change.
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
        own_providers.require_provider(settings)
        state = saved_settings.read_state(saved_settings.current_stack()) if state is None else state
        saved = saved_settings.load(name, state)
        target = kubernetes_version.requested_change(settings, saved)
        resolved = resolution.resolve(settings, saved, pulumi.warn)
        if not target and program_versions.has_named_upgrade(settings, saved):
            target = resolved.settings.kubernetes_version
    except ValueError as error:
        raise pulumi.RunError(adapt_commands(f"stack {name}:\n{error}")) from None
    versions = verified_versions(resolved, saved)
    cluster = cache(partial(running_cluster.from_state, name, resolved.settings, state, saved, opts))
    if target:
        (guard or partial(prepare_upgrade, cluster))(target)
    warn_about_old_packages(resolved.settings)
    after_rotation = guard_rotation(name, resolved.settings, saved, cluster)
    preview_pod_security(settings, saved, cluster)

    settings, to_save = resolved.settings, dict(resolved.to_save)
    platform = PLATFORMS[settings.cloud, settings.control_plane]
    parent = opts.parent if inputs and opts else None
    deployed = Deployed.from_state(state, name, has_neighbours=parent is not None)
    preview_retention(settings, saved, deployed, cluster)
    args = base.ControlPlaneArgs(
        settings=settings,
        topology=resolved.topology,
        workers_version=resolved.workers_version,
        saved=saved,
        versions=versions,
        deployed=deployed,
        configuration=resolved.configuration,
        attempted_revision=attempted_revision(state, name),
        account=providers.account_in(state, name, platform.cloud.account),
        network=inputs.network if inputs else NetworkSource.LITERAL,
        parent=parent,
        has_transforms=has_transforms,
        running_cluster=cluster,
    )
    resources: list[pulumi.Resource] = []
    collecting = pulumi.ResourceOptions(transformations=[lambda created: resources.append(created.resource)])
    try:
        component_class = platform.component()
    except ModuleNotFoundError as error:
        raise pulumi.RunError(f"stack {name}:\n{describe_missing_extra(settings.cloud, error)}") from None
    component = component_class(name, args, pulumi.ResourceOptions.merge(opts, collecting))
    if settings.control_plane is Management.SELF_MANAGED:
        running_cluster.Declaration(name, component.declared, component.child)
    component.steps.extend(after_rotation)
    run_steps(component, cluster, resources)
    if inputs:
        to_save[saved_settings.SETTINGS] = json.dumps(without_secrets(inputs.settings), sort_keys=True, default=str)
    saved_settings.save(
        {**to_save, **component.to_save},
        component,
        name,
        parent=parent,
        protect=settings.deletion_protection,
        is_new=not saved,
        parts=resources,
    )
    return component
