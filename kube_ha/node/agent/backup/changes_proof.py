"""Whether what was kept between two snapshots leads from one to the other, by etcd's own hash of all that it holds."""

from kube_ha.node.agent.backup.change_store import ChangeStore
from kube_ha.node.agent.backup.replay import ReplayError, hash_of
from kube_ha.node.agent.backup.snapshot_file import DamagedError, TookTooLongError
from kube_ha.node.agent.backup.state import fetched, state, tools
from kube_ha.node.agent.backup.take_snapshot import store
from kube_ha.node.agent.backup.throwaway import ThrowawayError
from kube_ha.node.agent.step import Context
from kube_ha.node.etcd.changes import reached


def disproof(context: Context, name: str) -> str | None:
    """The fault in the changes that lead to a snapshot; empty: none. None: none do, or nobody knows."""
    known = store(context)
    target = known.metadata(name)
    segments = ChangeStore(context.cloud, context.machine.uid).segments()
    before = [
        one.name
        for one in known.catalogue().snapshots
        if one.revision < target.revision <= reached(segments, one.revision)
    ]
    if not before:
        return None
    try:
        with fetched(context, name, target) as path:
            expected, compacted = hash_of(tools(context), path, target.revision)
        # The hash leaves out what compaction has deleted.
        with state(context, before[-1], target.revision, compact=max(compacted, 0)) as path:
            found, _ = hash_of(tools(context), path, target.revision)
    except TookTooLongError:
        return None
    except (ReplayError, ThrowawayError, DamagedError) as error:
        return f"{before[-1]} to {name}: {error}"
    return "" if found == expected else f"{before[-1]} and the changes after it give something else than {name}"
