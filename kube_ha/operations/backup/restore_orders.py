"""Read the last restore order and its progress from a cluster's bucket."""

from kube_ha.node.backup.restore import Progress
from kube_ha.node.base import common_objects
from kube_ha.node.base.cloud import NotFoundError
from kube_ha.node.etcd.record import Keys, RestoreOrder
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError


def read_last_order(storage: ClusterStorage) -> tuple[RestoreOrder | None, str | None]:
    try:
        content, etag = storage.store.get(Keys(storage.uid).restore)
    except NotFoundError:
        return None, None
    return RestoreOrder.model_validate_json(content), etag


def read_progress(storage: ClusterStorage, order: RestoreOrder) -> Progress:
    return common_objects.read_progress(storage.store, storage.uid, order)


def require_no_active_restore(progress: Progress | None, now: float) -> None:
    # An order that no majority can perform is inactive as soon as a member reports that. It has stopped nothing.
    if progress is None or progress.finished or progress.is_impossible or progress.order.withdrawn:
        return
    order = progress.order
    raise RefusedError(
        f"a restore of {order.snapshot} started {max(now - order.time, 0):.0f} s ago and is still in"
        f" progress: {progress.stage()}. Wait for it to finish. To start a new restore in its place, run"
        " `kube-ha restore` with --supersede"
    )
