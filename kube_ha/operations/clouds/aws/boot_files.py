"""Deletes the agents and binaries in a stack's bucket that no launch template has used for a month.

Pulumi leaves these files behind, because a machine that is booting from the previous template still needs them.
"""

import json
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Final

from kube_ha.control_plane.boot_files import BOOT_FILE_DAYS, is_boot_file
from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.refused import PostponedError, RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.cluster import Cluster

OBJECT: Final = "aws:s3/bucketObjectv2:BucketObjectv2"
FOLDERS: Final = ("agent/", "artifacts/")
UNUSED: Final = "unused-files.json"
"""Key of the object that maps each unused file to the Unix time at which it was first found unused."""


def delete_unused(store: Store, resources: Sequence[Resource], now: float) -> list[str]:
    """Delete the files that have been unused for long enough, and return their keys. Raises `CloudError`."""
    used = {resource["outputs"]["key"] for resource in resources if resource["type"] == OBJECT}
    if not any(map(is_boot_file, used)):
        return []
    entries = (entry for folder in FOLDERS for entry in store.list(folder))
    unused = {entry.key: entry.modified for entry in entries if is_boot_file(entry.key) and entry.key not in used}
    recorded = read_record(store)
    # A file that was uploaded again, as in a rollback, has been in use since it was recorded.
    since = {key: recorded[key] if recorded.get(key, 0) > modified else now for key, modified in unused.items()}
    expired = sorted(key for key in since if now - since[key] > timedelta(days=BOOT_FILE_DAYS).total_seconds())
    for key in expired:
        store.delete(key)
    if (remaining := {key: since[key] for key in since.keys() - expired}) != recorded:
        store.put(UNUSED, json.dumps(remaining).encode())
    return expired


def read_record(store: Store) -> dict[str, float]:
    with suppress(NotFoundError, ValueError, TypeError, AttributeError):
        return {key: float(since) for key, since in json.loads(store.get(UNUSED)[0]).items()}
    return {}


def clean_up(cluster: Cluster) -> str | None:
    """Delete unused files after an update. A failure does not affect the cluster, so it only postpones the step."""
    try:
        deleted = delete_unused(cluster.storage().store, cluster.resources, time.time())
    except (CloudError, RefusedError) as error:
        raise PostponedError(str(error)) from None
    return f"deleted {len(deleted)} unused files of earlier updates from the bucket" if deleted else None
