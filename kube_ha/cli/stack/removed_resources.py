"""Unprotects resources that were removed from a stack's settings, so that an update can delete them."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.base.stack_state import Resource, resource_name
from kube_ha.operations.clouds.aws.obstacles import BALANCER, removed_balancers
from kube_ha.toolchain.progress import print_info

__all__ = ["BALANCER", "removed_balancers"]

VOLUMES: Final = ("aws:ebs/volume:Volume", "local:index:Volume")
"""Resource types of etcd data volumes. Each volume is named after its etcd member."""


@contextmanager
def unprotect_removed_volumes(engine: Engine) -> Iterator[None]:
    """Unprotect the volumes of etcd members that were removed from the settings, so that Pulumi can delete them.

    When the `with` block ends, any of these volumes that still exists is protected again.
    """
    protected = [resource for resource in engine.resources() if resource["type"] in VOLUMES and resource.get("protect")]
    member_names = configured_members(engine) if protected else set()
    removed = [resource for resource in protected if resource_name(resource) not in member_names]
    if removed:
        names = ", ".join(resource_name(resource) for resource in removed)
        explanation = (
            "this machine is no longer an etcd member of this stack, so the update deletes it and its"
            " volume. The other members hold the same data"
        )
        print_info(f"{names}: {explanation}")
        set_protection(engine, "unprotect", removed)
    try:
        yield
    finally:
        existing = {resource["urn"] for resource in engine.resources()} if removed else set()
        set_protection(engine, "protect", [resource for resource in removed if resource["urn"] in existing])


def configured_members(engine: Engine) -> set[str]:
    return {member.name for member in configuration.load_settings(engine).topology.members}


def set_protection(engine: Engine, action: str, resources: list[Resource]) -> None:
    if resources:
        engine.read("state", action, *(resource["urn"] for resource in resources), "--yes", "--stack", engine.stack)
