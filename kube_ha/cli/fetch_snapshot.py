"""`make fetch-snapshot`: a snapshot as a file, to be kept elsewhere or restored into another stack."""

from pathlib import Path

from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.snapshots import existing, readable
from kube_ha.node.agent.backup.snapshot_file import DamagedError, verified
from kube_ha.node.agent.backup.snapshot_store import SnapshotStore
from kube_ha.toolchain.progress import say


def fetch(memory: Memory, name: str | None, file: Path) -> int:
    """Write the snapshot called `name`, else the newest, to a file that is not there yet; the exit status.

    Raises:
        RefusedError: there is no such snapshot, it is damaged, or the file is there.
    """
    if file.exists():
        raise RefusedError(f"{file}: already exists; choose another file name")
    known = SnapshotStore(memory.store, memory.uid)
    snapshot = existing(known, name) if name is not None else known.catalogue().newest
    if snapshot is None:
        raise RefusedError("there is no snapshot yet: make snapshot takes one")
    fresh = file.with_name(f".{file.name}.new")
    try:
        # The file exposes all of the cluster but its encrypted objects.
        fresh.touch(mode=0o600)
        memory.store.download(memory_key := known.keys.database(snapshot.name), str(fresh))
        if (digest := verified(fresh)) != known.metadata(snapshot.name).sha256:
            raise RefusedError(f"{memory_key}: sha256 is {digest}, and not what was written")
        fresh.rename(file)
    except (OSError, DamagedError) as error:
        raise RefusedError(f"{snapshot.name}: {error}") from None
    finally:
        fresh.unlink(missing_ok=True)
    say(f"{snapshot.name}, {readable(file.stat().st_size)}, verified, is {file}")
    return 0
