"""Runs the checks and snapshot of `kube-ha upgrade` inside a plain `pulumi up` that changes the Kubernetes version."""

import os
import shutil
from functools import cached_property, partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pulumi
from pulumi.runtime.rpc import unwrap_rpc_secret

from kube_ha import waiting
from kube_ha.cli import upgrade
from kube_ha.cli.component_engine import ComponentEngine
from kube_ha.cli.deletion import CONTROL_PLANES
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.kubectl import install_kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.upgrade_state import Told, refuse_too_early, unfinished
from kube_ha.node.agent.cloud import CloudError
from kube_ha.places import typed
from kube_ha.settings import memory
from kube_ha.settings.kubernetes_version import UNCHECKED
from kube_ha.toolchain import desk
from kube_ha.toolchain.way_error import WayError


class OwnStack(Engine):
    """An engine for the stack whose program is currently running, using that program's environment."""

    def __init__(self) -> None:
        super().__init__(pulumi.get_stack(), Path(pulumi.get_root_directory()))
        self.env = dict(os.environ)

    @cached_property
    def pulumi(self) -> str:
        return shutil.which("pulumi") or super().pulumi

    def read(self, *arguments: str, typed: str | None = None) -> str:
        """Run a command with the fully qualified stack name. Retry if the running engine is writing the state."""
        qualified = (
            memory.own() if previous == "--stack" else argument for previous, argument in pairwise(("", *arguments))
        )
        attempt = partial(super().read, *qualified, typed=typed)
        return waiting.retried(attempt, EngineError, lambda error: memory.HALF in str(error), 5, 0.2)

    def outputs(self) -> dict[str, Any]:
        """Read the outputs from the running engine, because a new process would not know an interactively typed
        passphrase.
        """
        values = next(
            resource["outputs"] for resource in memory.read(memory.own()).values() if resource["type"] == memory.STACK
        )
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(values).items()}


class OwnComponent(OwnStack, ComponentEngine):
    def __init__(self, cluster: str) -> None:
        ComponentEngine.__init__(self, pulumi.get_stack(), Path(pulumi.get_root_directory() or "."), cluster)

    def outputs(self) -> dict[str, Any]:
        control_plane = next(resource for resource in self.resources() if resource["type"] in CONTROL_PLANES)
        values = memory.read(memory.own())[control_plane["urn"]]["outputs"]
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(values).items()}


def guard(target: str, component: str = "") -> None:
    """Check an upgrade and take its snapshot. Call this before any resource is registered.

    Raises:
        RunError: A check failed, or no verified snapshot could be taken.
    """
    try:
        prepare(OwnComponent(component) if component else OwnStack(), target, preview=pulumi.runtime.is_dry_run())
    except upgrade.StaysError as error:
        raise pulumi.RunError(typed(str(error))) from None
    except (RefusedError, EngineError, CloudError) as error:
        raise pulumi.RunError(typed(f"{error}\nTo skip the checks and the snapshot, {UNCHECKED}")) from None


def prepare(engine: Engine, target: str, *, preview: bool) -> None:
    """Run the checks and take the snapshot. Only warn if the API is unreachable, because a pipeline may have no access.

    Raises:
        UpgradeBlockedError: The checks found a problem.
        RefusedError: The previous upgrade step is incomplete, or the snapshot failed.
    """
    desired = Told.of(engine)
    try:
        get_kubectl()
        starts_upgrade = checked(engine, desired, target)
    except upgrade.StaysError:
        raise
    except (RefusedError, EngineError, CloudError, WayError) as error:
        pulumi.warn(typed(f"skipped the upgrade checks for Kubernetes {target}: {error}"))
        starts_upgrade = not desired.managed and desired.control_plane == desired.workers != target
    else:
        refuse_too_early(engine)
    if starts_upgrade and not preview:
        upgrade.save(engine)


def checked(engine: Engine, told: Told, target: str) -> bool:
    """Run the checks unless an upgrade is already in progress. Return whether this update starts a self-managed
    upgrade.
    """
    if told.managed:
        upgrade.judge_managed(engine, target, by_hand=True)
        return False
    actual = upgrade.look(engine, told)
    if unfinished(told, actual):
        return False
    upgrade.judge(engine, told, actual, target)
    return True


def get_kubectl() -> None:
    install_kubectl(substitutes=desk.allows_substitutes(pulumi.get_stack()), waiting=pulumi.info)
