"""`kube-ha upgrade` for a component. Its version is in the user's code, so `pulumi up` makes the change."""

from kube_ha.cli import cloud_commands, configuration, upgrade
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.upgrade_roll import await_first, await_machines
from kube_ha.cli.upgrade_state import Told, involved, unfinished
from kube_ha.settings.kubernetes_version import VERSION, out_of_reach
from kube_ha.toolchain.progress import say


def run(engine: Engine, to: str) -> int:
    """Check a cluster for a version, or wait for the upgrade that is under way. Then print the next step."""
    if not to:
        return upgrade.upgrade(engine, to)
    told, target = Told.of(engine), upgrade.accepted(engine, to)
    begin = f'Next: set kubernetes_version="{target}" on {engine.cluster}, and run `pulumi up --stack {engine.stack}`.'
    if told.managed and told.before[VERSION] == target:
        cloud_commands.of(configuration.settings(engine).cloud).finish_upgrade(engine, target)
        say(f"cluster {engine.cluster} runs Kubernetes {target}")
    elif told.managed:
        upgrade.judge_managed(engine, target)
        say(f"{begin} Then run this command again.")
    else:
        self_managed(engine, told, target, begin)
    return 0


def self_managed(engine: Engine, told: Told, target: str, begin: str) -> None:
    now = upgrade.look(engine, told)
    if target not in (told.control_plane, told.workers):
        if not unfinished(told, now):
            if why := out_of_reach(target, told.before, managed=False):
                raise RefusedError(f"TO={target}: got {why}")
            upgrade.judge(engine, told, now, target)
        elif target not in involved(told, now):
            raise RefusedError(f"TO={target}: {upgrade.on_its_way(engine, told, now)}")
        say(f"{begin} It takes and tests a snapshot first. Then run this command again, which waits for the machines.")
    elif told.control_plane != told.workers:
        await_first(engine, told, target)
        say(f"{begin} That run gives {target} to the remaining machines.")
    else:
        await_machines(engine, told, lambda now, told: not now.left(told))
        say(f"every machine of {engine.cluster} has Kubernetes {target}")
