"""Read a stack's declared and running Kubernetes versions for `kube-ha upgrade`."""

from collections.abc import Collection
from typing import Self

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import control_plane_inputs, saved_settings
from kube_ha.operations.upgrades.upgrade_state import DeclaredVersions, NodeVersions
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.versions.kubernetes_version import VERSION


class DesiredVersions(DeclaredVersions):
    @classmethod
    def from_state(cls, engine: Engine) -> Self:
        resources = engine.resources()
        declaration = control_plane_inputs(resources)
        if declaration is None:
            raise RefusedError(f"stack {engine.stack} is not deployed. Run `kube-ha up --stack {engine.stack}` first")
        return cls(declaration, {VERSION: declaration[VERSION], **saved_settings(resources)})


def fetch_node_versions(engine: Engine) -> NodeVersions:
    with admin_kubectl(engine) as kubectl:
        return NodeVersions.from_nodes(kubectl.get("nodes")["items"], absent_workers(engine))


def absent_workers(engine: Engine) -> Collection[str]:
    cloud = (control_plane_inputs(engine.resources()) or {}).get("cloud", Cloud.LOCAL)
    return cloud_commands.for_cloud(cloud).absent_workers(engine)


def involved_versions(desired: DesiredVersions, actual: NodeVersions) -> tuple[str, ...]:
    """Return every Kubernetes version that appears in the Pulumi state or on a node that the stack manages.

    The version of the last complete update comes first.
    """
    return (desired.saved[VERSION], desired.workers, *actual.stack_owned.values(), desired.control_plane)


def previous_version(desired: DesiredVersions, actual: NodeVersions, target: str) -> str:
    """Return the Kubernetes version that the stack ran before the upgrade to `target`.

    The version is looked up in the Pulumi state and on the nodes. If no other version is found, return `target`.
    """
    return next((version for version in involved_versions(desired, actual) if version != target), target)
