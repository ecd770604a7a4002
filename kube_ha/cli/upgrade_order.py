"""Keeps a second `up` from overtaking the first: in a cloud, groups of control plane nodes and of workers do not
wait for each other.
"""

from kube_ha.cli import configuration
from kube_ha.cli.deletion import remembered
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.upgrade_state import Told, running
from kube_ha.control_plane.clouds import Cloud
from kube_ha.settings.kubernetes_version import VERSION, kept


def refuse_too_early(engine: Engine) -> None:
    """Nothing is said of a cluster whose API does not answer: an `up` may be what repairs it.

    Raises:
        RefusedError: this `up` would begin the second step of an upgrade while the first is under way.
    """
    if not remembered(engine.resources()):
        return
    told, settings = Told.of(engine), configuration.settings(engine)
    if told.managed or settings.cloud is Cloud.LOCAL or not settings.workers or told.before[VERSION] == told.workers:
        return
    target = kept(settings, told.before).kubernetes_version
    try:
        now = running(engine)
    except RefusedError:
        return
    first = {told.before[VERSION]: now.control_plane, told.workers: now.grouped}.get(target, {})
    if late := [f"{name} ({version})" for name, version in first.items() if version != target]:
        raise RefusedError(
            f"stack {engine.stack} was not changed: {', '.join(late)} must have {target} first, as no kubelet may be"
            f" newer than an API server. This waits, and goes on: make upgrade STACK={engine.stack} TO={target}"
        )
