"""The steps that `kube-ha up` ran around Pulumi, before the program ran them."""

import json
from collections.abc import Sequence
from typing import Final

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.checks import verify
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.clouds.azure import command_invoke
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions, fetch_node_versions
from kube_ha.node.base.cloud import CloudError
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.base.stack_state import (
    Resource,
    resource_name,
    saved_settings,
)
from kube_ha.operations.clouds.aws.obstacles import BALANCER, removed_balancers
from kube_ha.operations.clouds.azure.node_identities import POLICY
from kube_ha.operations.stack.storage_classes import (
    create_default,
)
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.policy.clusters import AKS
from kube_ha.settings.versions.kubernetes_version import VERSION, keep_running_version
from kube_ha.toolchain.progress import console, print_error, print_info, warn


def require_first_step_done(engine: Engine) -> None:
    """Prevent an update from starting the second half of an upgrade before the first half is complete.

    An upgrade replaces the control plane nodes first and then the workers. A rollback uses the opposite order. In a
    cloud, nothing else makes one half wait for the other. The check is skipped if the API is unreachable, because the
    update may be needed to repair the API.

    Raises:
        RefusedError: The first half is still in progress.
    """
    if not saved_settings(engine.resources()):
        return
    desired, settings = DesiredVersions.from_state(engine), configuration.load_settings(engine)
    if (
        desired.managed
        or settings.cloud is Cloud.LOCAL
        or not settings.workers
        or desired.saved[VERSION] == desired.workers
    ):
        return
    target = keep_running_version(settings, desired.saved).kubernetes_version
    try:
        actual = fetch_node_versions(engine)
    except RefusedError:
        return
    first = {desired.saved[VERSION]: actual.control_plane, desired.workers: actual.grouped}.get(target, {})
    if outdated := [f"{name} ({version})" for name, version in first.items() if version != target]:
        raise RefusedError(
            f"stack {engine.stack} was not changed: {', '.join(outdated)} must run {target} first. Otherwise"
            f" a kubelet would be newer than the API server. Run `kube-ha upgrade --stack {engine.stack} --to"
            f" {target}`, which waits for these nodes and then continues"
        )


def create_default_storage_class(engine: Engine, kubectl: Kubectl) -> int:
    """Create the default StorageClass unless the cluster has one. Return the exit status."""
    try:
        if line := create_default(kubectl, engine.resources()):
            console.print(line)
    except RefusedError as error:
        print_error(
            f"stack {engine.stack} is deployed, but its default StorageClass could not be created: {error}. Run"
            f" `kube-ha up --stack {engine.stack}` again"
        )
        return 1
    return 0


STACK: Final = stack_state.STACK


def block_metadata_access(engine: Engine, before: Sequence[Resource]) -> None:
    """Block the pods of a new AKS cluster from the instance metadata service, with a network policy.

    `before` lists the stack's resources before this update. Do nothing if an earlier update has completed.
    """
    if stack_state.has_endpoint(before):
        return
    if not any(resource["type"] == AKS for resource in engine.resources()):
        return
    try:
        with command_invoke.admin_kubectl(engine) as kubectl:
            kubectl.run("apply", "--filename=-", typed=json.dumps(POLICY))
    except RefusedError as error:
        print_info(
            f"could not block pods from using their nodes' identities: {error}. To block the pods yourself,"
            " apply the network policy from the section 'Identity for pods' of docs/managed.md"
        )


def delete_unused_files(engine: Engine) -> None:
    """Delete old agents and binaries from a self-managed cluster's bucket. A failure is only a warning."""
    settings = configuration.load_settings(engine)
    if settings.control_plane is Management.MANAGED:
        return
    try:
        if count := cloud_commands.for_cloud(settings.cloud).delete_unused_files(engine):
            print_info(f"deleted {count} unused files of earlier updates from the bucket")
    except (CloudError, RefusedError) as error:
        warn(f"could not delete unused files from the bucket: {error}. The next update tries again")


def unlock_balancers(engine: Engine) -> None:
    """Turn off deletion protection on AWS load balancers that the update deletes. Raise `RefusedError` on failure."""
    existing = [resource for resource in engine.resources() if resource["type"] == BALANCER]
    if not existing:
        return
    removed = removed_balancers(configuration.load_settings(engine), engine.stack, existing)
    for resource in removed:
        console.print(
            f"load balancer {resource_name(resource)} will be deleted. Either it was removed from the stack's"
            " settings, or it changes between internal and internet-facing, which needs a new load balancer"
        )
    if removed:
        from kube_ha.cli.clouds.aws import protections, session  # noqa: PLC0415 - the SDK is slow to import

        protections.disable(session.for_stack(engine), removed)


def test_applications(engine: Engine) -> int:
    try:
        return verify.conclude(engine)
    except UnreachableError:
        print_info(
            f"applications were not tested. Once the API is reachable, run `kube-ha verify --stack {engine.stack}`"
        )
        return 0
