"""Download all that a restore needs from the backup copy in a second region (`backups.copyRegion`).

This reads neither the first region nor the Pulumi state, because both may be unavailable.
"""

import shutil
import tempfile
from pathlib import Path

from kube_ha.cli.access.kubeconfig import write_private
from kube_ha.cli.backup.point_in_time import download_snapshot, replay_changes
from kube_ha.cli.backup.restore_plan import parse_timestamp
from kube_ha.cli.backup.restore_source import source_from_store
from kube_ha.cli.clouds.aws.store import list_clusters
from kube_ha.components.aws.policies import COPIED_RECOVERY_KEYS
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.operations.clouds.aws.store import AwsStore
from kube_ha.toolchain.progress import print_info


def fetch_copy(bucket: str, region: str, folder: Path, at: str | None = None) -> int:
    """Create `folder` with `keys.json` and `snapshot.db`. The snapshot includes the copied changes up to `at`.

    Raises:
        RefusedError: The folder exists, or the bucket holds no usable snapshot.
    """
    if folder.exists():
        raise RefusedError(f"{folder} already exists. Choose another folder name")
    storage = open_copy(bucket, Aws(region, {}))
    keys = storage.store.get(COPIED_RECOVERY_KEYS)[0].decode()
    with tempfile.TemporaryDirectory(dir=folder.parent) as name:
        source = source_from_store(storage, None, at)
        source = replay_changes(storage, source, parse_timestamp(at) if at else None, Path(name))
        snapshot = download_snapshot(storage, source, Path(name))
        folder.mkdir(mode=0o700)
        shutil.move(snapshot, folder / "snapshot.db")
    write_private(folder / "keys.json", keys)
    for line in source.details:
        print_info(line)
    print_info(
        f"saved snapshot.db and keys.json in {folder}. Keep both safe: the keys give full control of the cluster"
    )
    return 0


def open_copy(bucket: str, aws: Aws) -> ClusterStorage:
    with explain_errors(aws.profile):
        uids = list_clusters(aws, bucket)
    if len(uids) != 1:
        raise RefusedError(
            f"bucket {bucket} holds the backups of {len(uids)} clusters, but a backup copy holds those of one. To"
            " find the copy, look for `backup-copy` in the output of `aws s3 ls`"
        )
    return ClusterStorage(uids[0], AwsStore(bucket, aws))
