"""The checks and the snapshot of `make upgrade` for a plain `pulumi up`, whose program finds another version in the
stack's file.
"""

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
    """The stack whose program runs, in the environment of the engine that runs it."""

    def __init__(self) -> None:
        super().__init__(pulumi.get_stack(), Path(pulumi.get_root_directory()))
        self.env = dict(os.environ)

    @cached_property
    def pulumi(self) -> str:
        """The user's own, where there is one."""
        return shutil.which("pulumi") or super().pulumi

    def read(self, *arguments: str, typed: str | None = None) -> str:
        """The same, of the stack's own organization, and while the engine writes its state."""
        named = (memory.own() if before == "--stack" else one for before, one in pairwise(("", *arguments)))
        attempt = partial(super().read, *named, typed=typed)
        return waiting.retried(attempt, EngineError, lambda error: memory.HALF in str(error), 5, 0.2)

    def outputs(self) -> dict[str, Any]:
        """From the engine that runs: another one would not know a passphrase that was typed."""
        found = next(one["outputs"] for one in memory.read(memory.own()).values() if one["type"] == memory.STACK)
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(found).items()}


class OwnComponent(OwnStack, ComponentEngine):
    """One component of the program that runs."""

    def __init__(self, cluster: str) -> None:
        ComponentEngine.__init__(self, pulumi.get_stack(), Path(pulumi.get_root_directory() or "."), cluster)

    def outputs(self) -> dict[str, Any]:
        plane = next(one for one in self.resources() if one["type"] in CONTROL_PLANES)
        found = memory.read(memory.own())[plane["urn"]]["outputs"]
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(found).items()}


def guard(target: str, component: str = "") -> None:
    """Before anything of an `up` or its preview is registered.

    Raises:
        RunError: something stands in the way of `target`, or no good snapshot can be had.
    """
    try:
        prepare(OwnComponent(component) if component else OwnStack(), target, preview=pulumi.runtime.is_dry_run())
    except upgrade.StaysError as error:
        raise pulumi.RunError(typed(str(error))) from None
    except (RefusedError, EngineError, CloudError) as error:
        raise pulumi.RunError(typed(f"{error}\nTo go on without checks and a snapshot: {UNCHECKED}")) from None


def prepare(engine: Engine, target: str, *, preview: bool) -> None:
    """A cluster that cannot be asked from here is a warning: a pipeline may have no way to its API.

    Raises:
        StaysError: the checks found a problem.
        RefusedError: machines of the step before are not through, or the snapshot is not good.
    """
    told = Told.of(engine)
    try:
        get_kubectl()
        begins = checked(engine, told, target)
    except upgrade.StaysError:
        raise
    except (RefusedError, EngineError, CloudError, WayError) as error:
        pulumi.warn(typed(f"nothing was checked for Kubernetes {target}: {error}"))
        begins = not told.managed and told.control_plane == told.workers != target
    else:
        refuse_too_early(engine)
    if begins and not preview:
        upgrade.save(engine)


def checked(engine: Engine, told: Told, target: str) -> bool:
    """Whether this `up` begins the upgrade of a self-managed stack. One that is under way is not checked again."""
    if told.managed:
        upgrade.judge_managed(engine, target, by_hand=True)
        return False
    now = upgrade.look(engine, told)
    if unfinished(told, now):
        return False
    upgrade.judge(engine, told, now, target)
    return True


def get_kubectl() -> None:
    install_kubectl(substitutes=desk.allows_substitutes(pulumi.get_stack()), waiting=pulumi.info)
