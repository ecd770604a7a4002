"""Commands for snapshots, restores and the change history."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

from cyclopts import Parameter

from kube_ha.cli.commands.base import (
    BACKUPS,
    DEFAULT_STACK,
    Cluster,
    File,
    Flag,
    Json,
    OptionalFile,
    Stack,
    Text,
    UsageError,
    Yes,
    command,
    open_cluster,
    open_stack,
    writable,
)

if TYPE_CHECKING:
    from kube_ha.operations.base.object_store import ClusterStorage

Snapshot = Annotated[str | None, Parameter(help="Snapshot name as in `kube-ha snapshots`. Default: the newest.")]
Bucket = Annotated[
    str,
    Parameter(
        show_default=False,
        help="Read this bucket instead of a stack's: s3://NAME, https://ENDPOINT/NAME or local://NAME. It needs no"
        " Pulumi state.",
    ),
]
At = Annotated[
    str | None,
    Parameter(help="Point in time, such as 14:03, '2 hours ago' or '2026-12-18 10:00 UTC'. Local time by default."),
]


def open_bucket(stack: str, cluster: str, bucket: str = "") -> ClusterStorage:
    from kube_ha.cli.backup import bare_bucket
    from kube_ha.cli.base.object_store import open_storage

    return bare_bucket.open_bucket(bucket) if bucket else open_storage(open_cluster(stack, cluster))


def parse_at(text: str | None) -> str | None:
    """Convert the value of `--at` to ISO 8601 with a time zone, and print the result for the user to check."""
    from kube_ha.cli.base import time_parsing
    from kube_ha.toolchain.progress import print_info

    if text is None:
        return None
    try:
        moment = time_parsing.parse_time(text, datetime.now().astimezone())
    except time_parsing.InvalidTimeError as error:
        raise UsageError(f"--at {text}: {error}") from None
    print_info(f"--at {text}: {moment:%A} {moment.isoformat(sep=' ')}")
    return moment.isoformat()


@command(BACKUPS, changes=True)
def snapshot(*, stack: Stack = DEFAULT_STACK, cluster: Cluster = "") -> int:
    """Take an etcd snapshot now and print its name."""
    from kube_ha.cli.backup.snapshots import take

    return take(open_bucket(stack, cluster))


@command(BACKUPS)
def snapshots(
    *, stack: Stack = DEFAULT_STACK, as_json: Json = False, cluster: Cluster = "", bucket: Bucket = ""
) -> int:
    """List the etcd snapshots and the results of their restore tests."""
    from kube_ha.cli.backup.snapshots import print_snapshots

    return print_snapshots(open_bucket(stack, cluster, bucket), as_json=as_json)


@command(BACKUPS)
def verify_snapshot(*, stack: Stack = DEFAULT_STACK, snapshot: Snapshot = None, cluster: Cluster = "") -> int:
    """Restore a snapshot into a temporary etcd and compare it with the cluster."""
    from kube_ha.cli.backup.snapshots import verify

    return verify(open_bucket(stack, cluster), snapshot)


@command(BACKUPS)
def fetch_snapshot(
    *, file: File, stack: Stack = DEFAULT_STACK, snapshot: Snapshot = None, cluster: Cluster = "", bucket: Bucket = ""
) -> int:
    """Download a snapshot.

    Parameters
    ----------
    file
        File to create. It must not exist yet.
    """
    from kube_ha.cli.backup.fetch_snapshot import fetch

    destination = writable(file)
    return fetch(open_bucket(stack, cluster, bucket), snapshot, destination)


@command(BACKUPS)
def fetch_copy(*, bucket: Text, region: Text, folder: File, at: At = None) -> int:
    """Download a snapshot and the recovery keys from the backup copy in a second AWS region.

    Parameters
    ----------
    bucket
        Name of the copy's bucket. It contains `backup-copy`.
    region
        Region of that bucket.
    folder
        Directory to create, for `snapshot.db` and `keys.json`.
    """
    from kube_ha.cli.clouds.aws.fetch_copy import fetch_copy as fetch

    return fetch(bucket, region, writable(folder, "--folder"), at)


@command(BACKUPS, changes=True)
def restore(
    *,
    stack: Stack = DEFAULT_STACK,
    at: At = None,
    snapshot: Snapshot = None,
    source: Annotated[OptionalFile, Parameter(name="--from")] = None,
    dry_run: Flag = False,
    yes: Yes = False,
    supersede: Flag = False,
    any_version: Flag = False,
    cluster: Cluster = "",
) -> int:
    """Restore etcd to a point in time or to a snapshot.

    Parameters
    ----------
    source
        Snapshot file of another stack, from `kube-ha fetch-snapshot`.
    dry_run
        Only show what the restore would lose.
    supersede
        Replace a restore that is still in progress.
    any_version
        Accept a snapshot of a Kubernetes version that is more than one minor version away.
    """
    from kube_ha.cli.backup.restore import RestoreOptions, restore

    options = RestoreOptions(snapshot, parse_at(at), dry_run, yes, supersede, source, any_version)
    return restore(open_cluster(stack, cluster, kubectl=True), options)


@command(BACKUPS, tools=True, changes=True)
def recover(
    *, bucket: Text, stack: Text, at: At = None, snapshot: Snapshot = None, dry_run: Flag = False, yes: Yes = False
) -> int:
    """Create a new cluster from the bucket of a stack that was destroyed, or whose Pulumi state is lost.

    Parameters
    ----------
    bucket
        The old stack's bucket or its backup copy: s3://NAME, https://ENDPOINT/NAME or local://NAME. It is only read.
    stack
        Stack to create. It needs a stack file, and must not be deployed.
    dry_run
        Only check the backups and the stack's settings.
    """
    from kube_ha.cli.backup.recover import RecoverOptions, recover

    return recover(open_stack(stack), RecoverOptions(bucket, snapshot, parse_at(at), dry_run, yes))


@command(BACKUPS)
def changes(
    *,
    stack: Stack = DEFAULT_STACK,
    since: str = "30m",
    namespace: Text = "",
    kind: Text = "",
    target: Annotated[Text, Parameter(name="--object")] = "",
    as_json: Json = False,
    cluster: Cluster = "",
) -> int:
    """List the objects that were created, changed or deleted, and by whom.

    Parameters
    ----------
    since
        Duration such as 30m, 2h or 1d, or a point in time.
    namespace
        List only objects in this namespace.
    kind
        List only this kind, such as deployment. Noisy kinds such as events are hidden unless you name them.
    target
        Show the diffs of one object, such as deployment/shop/web.
    """
    from kube_ha.cli.backup.changes import ChangesOptions, print_changes

    return print_changes(open_bucket(stack, cluster), ChangesOptions(since, namespace, kind, target, as_json))


@command(BACKUPS, changes=True)
def undelete(
    *,
    stack: Stack = DEFAULT_STACK,
    namespace: Text = "",
    target: Annotated[Text, Parameter(name="--object")] = "",
    at: At = None,
    snapshot: Snapshot = None,
    overwrite: Flag = False,
    yes: Yes = False,
    cluster: Cluster = "",
) -> int:
    """Recover deleted objects without restoring the rest of the cluster.

    Waits for the pods of the recovered workloads. The exit code is 1 if an object or a pod is still missing.

    Parameters
    ----------
    namespace
        Recover the deleted objects of this namespace.
    target
        Recover one object, given as kind/name or kind/namespace/name.
    overwrite
        Also revert objects that still exist but have changed.
    """
    from kube_ha.cli.backup.undelete import UndeleteOptions, undelete

    options = UndeleteOptions(namespace, target, snapshot, parse_at(at), yes, overwrite)
    return undelete(open_cluster(stack, cluster, kubectl=True), options)
