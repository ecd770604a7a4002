"""`kube-ha upgrade` for a control plane that is a component in the user's own Pulumi program.

The Kubernetes version is set in the user's code, so the user must edit it and run `pulumi up`.
"""

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.upgrades import upgrade, upgrade_settings
from kube_ha.cli.upgrades.upgrade_rollout import await_first_step, await_machines
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions, involved_versions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades.upgrade_state import is_unfinished
from kube_ha.settings.versions.kubernetes_version import VERSION, version_change_error
from kube_ha.toolchain.progress import print_info


def run(engine: Engine, to: str) -> int:
    """Check an upgrade of the cluster, and print what the user must do next.

    `to` is the target Kubernetes version. If that upgrade is already in progress, wait for it instead of checking it.
    """
    if not to:
        return upgrade.upgrade(engine, to)
    desired, target = DesiredVersions.from_state(engine), upgrade.validate_version(engine, to)
    next_step = (
        f'Next, set kubernetes_version="{target}" on the component {engine.cluster} in your program, and run'
        f" `pulumi up --stack {engine.stack}`."
    )
    if desired.managed and desired.saved[VERSION] == target:
        cloud_commands.for_cloud(configuration.load_settings(engine).cloud).finish_upgrade(engine, target)
        print_info(f"cluster {engine.cluster} runs Kubernetes {target}")
    elif desired.managed:
        upgrade.check_managed(engine, target)
        print_info(next_step)
    else:
        upgrade_self_managed(engine, desired, target, next_step)
    return 0


def upgrade_self_managed(engine: Engine, desired: DesiredVersions, target: str, next_step: str) -> None:
    actual = upgrade.read_node_versions(engine, desired)
    if target not in (desired.control_plane, desired.workers):
        if not is_unfinished(desired, actual):
            if reason := version_change_error(target, desired.saved, managed=False):
                raise RefusedError(f"--to {target}: got {reason}")
            upgrade_settings.check(engine, desired, target)
            upgrade.check_self_managed(engine, desired, actual, target)
        elif target not in involved_versions(desired, actual):
            raise RefusedError(f"--to {target}: {upgrade.describe_unfinished(engine, desired, actual)}")
        print_info(
            f"{next_step} The update starts by taking and verifying an etcd snapshot. When `pulumi up` has"
            " finished, run this `kube-ha upgrade` command again to confirm that all machines are upgraded."
        )
    elif desired.control_plane != desired.workers:
        await_first_step(engine, desired, target)
        print_info(f"{next_step} This upgrades the remaining machines to {target}.")
    else:
        await_machines(engine, desired, lambda actual, desired: not actual.remaining(desired))
        print_info(f"all machines of {engine.cluster} run Kubernetes {target}")
