"""`kube-ha fetch-snapshot`: downloads a snapshot, to keep it elsewhere or to restore it into another stack."""

from pathlib import Path

from kube_ha.cli.backup.snapshots import find_snapshot, format_bytes
from kube_ha.node.backup.snapshot_file import DamagedError, verify_checksum
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_info


def fetch(storage: ClusterStorage, name: str | None, file: Path) -> int:
    """Download the named snapshot, or the newest if `name` is None, to a new file.

    Raises:
        RefusedError: The snapshot is missing or damaged, or the file already exists.
    """
    if file.exists():
        raise RefusedError(f"{file} already exists; choose another file name")
    snapshot_store = SnapshotStore(storage.store, storage.uid)
    snapshot = find_snapshot(snapshot_store, name) if name is not None else snapshot_store.catalogue().newest
    if snapshot is None:
        raise RefusedError("there are no snapshots yet. Take one with `kube-ha snapshot`")
    partial_file = file.with_name(f".{file.name}.new")
    try:
        # Restrict access, because the file exposes every object in the cluster that is not encrypted.
        partial_file.touch(mode=0o600)
        storage.store.download(object_key := snapshot_store.keys.database(snapshot.name), str(partial_file))
        if (digest := verify_checksum(partial_file)) != snapshot_store.metadata(snapshot.name).sha256:
            raise RefusedError(
                f"snapshot {object_key} is damaged: its checksum ({digest}) has changed since the snapshot"
                " was taken. Choose another snapshot with --snapshot"
            )
        partial_file.rename(file)
    except (OSError, DamagedError) as error:
        raise RefusedError(f"{snapshot.name}: {error}") from None
    finally:
        partial_file.unlink(missing_ok=True)
    print_info(f"saved {snapshot.name} to {file} ({format_bytes(file.stat().st_size)}, checksum verified)")
    return 0
