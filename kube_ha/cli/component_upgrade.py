"""`kube-ha upgrade` for a component. The version is in the user's code, so `pulumi up` applies the change."""

from kube_ha.cli import cloud_commands, configuration, upgrade
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.upgrade_roll import await_first, await_machines
from kube_ha.cli.upgrade_state import Told, involved, unfinished
from kube_ha.settings.kubernetes_version import VERSION, out_of_reach
from kube_ha.toolchain.progress import say


def run(engine: Engine, to: str) -> int:
    """Run the upgrade checks, or wait for the upgrade in progress. Then print the next step."""
    if not to:
        return upgrade.upgrade(engine, to)
    desired, target = Told.of(engine), upgrade.accepted(engine, to)
    next_step = (
        f'Next: set kubernetes_version="{target}" on {engine.cluster}, and run `pulumi up --stack {engine.stack}`.'
    )
    if desired.managed and desired.before[VERSION] == target:
        cloud_commands.of(configuration.settings(engine).cloud).finish_upgrade(engine, target)
        say(f"cluster {engine.cluster} runs Kubernetes {target}")
    elif desired.managed:
        upgrade.judge_managed(engine, target)
        say(f"{next_step} Then run this command again.")
    else:
        self_managed(engine, desired, target, next_step)
    return 0


def self_managed(engine: Engine, told: Told, target: str, begin: str) -> None:
    actual = upgrade.look(engine, told)
    if target not in (told.control_plane, told.workers):
        if not unfinished(told, actual):
            if reason := out_of_reach(target, told.before, managed=False):
                raise RefusedError(f"--to {target}: got {reason}")
            upgrade.judge(engine, told, actual, target)
        elif target not in involved(told, actual):
            raise RefusedError(f"--to {target}: {upgrade.on_its_way(engine, told, actual)}")
        say(
            f"{begin} The update first takes and verifies a snapshot. Then run this command again to wait for the"
            " machines."
        )
    elif told.control_plane != told.workers:
        await_first(engine, told, target)
        say(f"{begin} That update moves the remaining machines to {target}.")
    else:
        await_machines(engine, told, lambda actual, told: not actual.left(told))
        say(f"all machines of {engine.cluster} run Kubernetes {target}")
