"""The object store's time: the one clock that all machines of a cluster share."""

from kube_ha.node.agent.backup.take_snapshot import store
from kube_ha.node.agent.step import Context


def store_time(context: Context) -> float:
    """Unix time, from an object that this machine writes to learn it. Raises `CloudError`."""
    known = store(context)
    written = known.keys.clock(context.machine.name)
    context.cloud.put(written, b"{}")
    return known.clock(written)
