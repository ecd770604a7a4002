"""Protects Kubernetes upgrades that are started with a plain `pulumi up`.

It runs the same preflight checks as `kube-ha upgrade`, and takes the same etcd snapshot.
"""

import os
import shutil
from functools import cached_property, partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pulumi

from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.upgrades import upgrade
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.compat.engine_operations.up_steps import require_first_step_done
from kube_ha.components.base import is_turned_off
from kube_ha.node.base import waiting
from kube_ha.node.base.cloud import CloudError
from kube_ha.operations.base.kubectl import install_kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import CONTROL_PLANES
from kube_ha.operations.upgrades.preflight import UpgradeBlockedError
from kube_ha.operations.upgrades.upgrade_state import is_unfinished
from kube_ha.places import adapt_commands
from kube_ha.pulumi_sdk import unwrap_rpc_secret
from kube_ha.settings.state import saved_settings
from kube_ha.settings.versions.kubernetes_version import CHECKS, SKIP_CHECKS_HINT
from kube_ha.toolchain import workstation
from kube_ha.toolchain.tools.install_method import InstallMethodError


class RunningStack(Engine):
    """Runs Pulumi CLI commands on a stack from inside that stack's running Pulumi program.

    The commands inherit the program's environment variables.
    """

    def __init__(self) -> None:
        super().__init__(pulumi.get_stack(), Path(pulumi.get_root_directory()))
        self.env = dict(os.environ)

    @cached_property
    def pulumi(self) -> str:
        return shutil.which("pulumi") or super().pulumi

    def read(self, *arguments: str, typed: str | None = None) -> str:
        """Run a Pulumi CLI command with the fully qualified stack name, and return its output.

        The command can fail because the running update is writing the Pulumi state. It is then retried.
        Secret settings come from the running program, because a new process may not know the passphrase.
        """
        if arguments[:2] == ("config", "get") and (value := pulumi.runtime.get_config(arguments[2])) is not None:
            return str(value)
        qualified = (
            saved_settings.current_stack() if previous == "--stack" else argument
            for previous, argument in pairwise(("", *arguments))
        )
        attempt = partial(super().read, *qualified, typed=typed)
        return waiting.retry_call(
            attempt, EngineError, lambda error: saved_settings.PARTIAL_STATE_ERROR in str(error), 5, 0.2
        )

    def outputs(self) -> dict[str, Any]:
        """Return the stack's outputs, read from the running Pulumi engine.

        `pulumi stack output` is not used. If the user typed the passphrase at a prompt, a new `pulumi` process would
        not know the passphrase and could not decrypt the outputs.
        """
        values = next(
            resource["outputs"]
            for resource in saved_settings.read_state(saved_settings.current_stack()).values()
            if resource["type"] == saved_settings.STACK
        )
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(values).items()}


class RunningComponent(RunningStack, ComponentEngine):
    def __init__(self, cluster: str) -> None:
        ComponentEngine.__init__(self, pulumi.get_stack(), Path(pulumi.get_root_directory() or "."), cluster)

    def outputs(self) -> dict[str, Any]:
        control_plane = next(resource for resource in self.resources() if resource["type"] in CONTROL_PLANES)
        values = saved_settings.read_state(saved_settings.current_stack())[control_plane["urn"]]["outputs"]
        return {name: unwrap_rpc_secret(value) for name, value in unwrap_rpc_secret(values).items()}


def guard(target: str, component: str = "") -> None:
    """Run the preflight checks and take an etcd snapshot before `pulumi up` upgrades Kubernetes to `target`.

    Call this before any resource is registered.

    Raises:
        RunError: A check failed, or no verified snapshot could be taken.
    """
    try:
        prepare(
            RunningComponent(component) if component else RunningStack(), target, preview=pulumi.runtime.is_dry_run()
        )
    except UpgradeBlockedError as error:
        raise pulumi.RunError(adapt_commands(str(error))) from None
    except (RefusedError, EngineError, CloudError) as error:
        raise pulumi.RunError(
            adapt_commands(f"{error}\nTo skip the checks and the snapshot, {SKIP_CHECKS_HINT}")
        ) from None


def prepare(engine: Engine, target: str, *, preview: bool) -> None:
    """Run the preflight checks for a Kubernetes upgrade, and take an etcd snapshot unless this is a preview.

    If the API server is unreachable, skip the checks with a warning, because a CI pipeline may have no access to it.

    Raises:
        UpgradeBlockedError: The checks found a problem.
        RefusedError: The previous upgrade step is incomplete, or the snapshot failed.
    """
    desired = DesiredVersions.from_state(engine)
    try:
        ensure_kubectl()
        starts_upgrade = run_checks(engine, desired, target)
    except UpgradeBlockedError:
        raise
    except (RefusedError, EngineError, CloudError, InstallMethodError) as error:
        pulumi.warn(adapt_commands(f"skipped the upgrade checks for Kubernetes {target}: {error}"))
        starts_upgrade = not desired.managed and desired.control_plane == desired.workers != target
    else:
        require_first_step_done(engine)
    if starts_upgrade and not preview:
        upgrade.take_verified_snapshot(engine)


def run_checks(engine: Engine, desired: DesiredVersions, target: str) -> bool:
    """Run the preflight checks, unless an earlier upgrade is still in progress.

    Return True if this update starts a new upgrade of a self-managed cluster, which needs an etcd snapshot first.
    """
    if desired.managed:
        upgrade.check_managed(engine, target, by_hand=True)
        return False
    actual = upgrade.read_node_versions(engine, desired)
    if is_unfinished(desired, actual):
        return False
    upgrade.check_self_managed(engine, desired, actual, target)
    return True


def ensure_kubectl() -> None:
    install_kubectl(substitutes=workstation.allows_substitutes(pulumi.get_stack()), waiting=pulumi.info)


def guard_upgrade(target: str, component: str = "") -> None:
    if not is_turned_off(CHECKS):
        guard(target, component)
