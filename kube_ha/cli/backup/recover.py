"""`kube-ha recover`: creates a new cluster from the bucket of a cluster that no longer exists."""

import json
import tempfile
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.backup import bare_bucket, recovery_keys, restore
from kube_ha.cli.backup.point_in_time import download_snapshot, install_etcd, replay_changes
from kube_ha.cli.backup.restore_plan import parse_timestamp, require_compatible_etcd, require_readable_kubernetes
from kube_ha.cli.backup.restore_source import source_from_store
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import open_storage
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.stack import up as deployment
from kube_ha.control_plane import recovery
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base.waiting import wait_until
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Management
from kube_ha.releases import default_version
from kube_ha.settings.component_tables.tables import minor
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import print_info, step

BOOT_SECONDS: Final = 900.0


@dataclass(frozen=True)
class RecoverOptions:
    bucket: str
    snapshot: str | None = None
    at: str | None = None
    dry_run: bool = False
    yes: bool = False


def recover(engine: Engine, options: RecoverOptions) -> int:
    """Check the backups, deploy the stack with the old cluster's keys, and restore. The old bucket is only read.

    Running the command again resumes an interrupted recovery.

    Raises:
        RefusedError: The backups are unusable, or do not fit the stack. Nothing was created.
    """
    started, settings = time.monotonic(), configuration.load_settings(engine)
    if settings.control_plane is Management.MANAGED:
        raise RefusedError(f"stack {engine.stack} is managed, so it cannot restore etcd. Choose a self-managed stack")
    credentials = cloud_commands.for_cloud(settings.cloud).bucket_credentials(settings)
    provider = {**configuration.provider_config(engine, settings.cloud), **credentials}
    old = bare_bucket.open_bucket(options.bucket, provider)
    if (keys := recovery_keys.read_newest(old)) is None:
        raise RefusedError(
            f"{options.bucket} has no recovery keys. If you exported them, use `kube-ha fetch-snapshot --bucket`,"
            " `kube-ha adopt-keys` and `kube-ha restore --from`. See docs/snapshots.md"
        )
    is_resumed = bool(engine.resources())
    if is_resumed:
        require_unfinished_recovery(engine, keys[1])
    if problems := list(mismatches(read_old_settings(old), settings)):
        raise RefusedError(f"stack {engine.stack} does not fit the backups. In its stack file, {'; '.join(problems)}")
    require_compatible_etcd(f"in {options.bucket}", old.etcd, settings.etcd.minor)
    install_etcd(old)
    with tempfile.TemporaryDirectory(prefix="kube-ha-recover-") as folder:
        file = fetch_state(old, options, Path(folder), settings.kubernetes_version)
        if options.dry_run:
            print_info(f"dry run: stack {engine.stack} can be created from these backups. Nothing was changed")
            return 0
        if not is_resumed:
            deployment.require_private_passphrase(engine)
            recovery_keys.store_in_stack(engine, keys[1])
        if status := deployment.up(engine, tests_applications=False):
            return status
        await_first_boot(engine)
        # Only a resumed recovery asks, because the cluster may have been used in the meantime.
        status = restore.restore(engine, restore.RestoreOptions(source=file, yes=options.yes or not is_resumed))
    if status == 0:
        print_info(f"recovered stack {engine.stack} from {options.bucket} in {time.monotonic() - started:.0f} s")
    return status


def await_first_boot(engine: Engine) -> None:
    """Wait until a control plane node has stored the recovery keys, which is one of the last steps of its boot."""
    storage = open_storage(engine)
    with step("waiting for the new cluster to start"):
        if not wait_until(lambda: storage.store.list(SnapshotKeys(storage.uid).recovery), BOOT_SECONDS, 2):
            raise RefusedError(
                f"stack {engine.stack} has not started after {BOOT_SECONDS:.0f} s. Check `kube-ha status --stack"
                f" {engine.stack}`, then run this command again"
            )


def fetch_state(old: ClusterStorage, options: RecoverOptions, folder: Path, kubernetes: str = "") -> Path:
    source = source_from_store(old, options.snapshot, options.at)
    require_readable_kubernetes(source.kubernetes, kubernetes)
    if options.snapshot is None:
        source = replay_changes(old, source, parse_timestamp(options.at) if options.at else None, folder)
    with step("downloading the snapshot"):
        file = download_snapshot(old, source, folder)
    for line in source.details:
        print_info(f"  {line}")
    return file


def require_unfinished_recovery(engine: Engine, keys: str) -> None:
    """Refuse a deployed stack, unless an earlier `kube-ha recover` has created it and did not get to the restore."""
    adopted = configuration.read_namespace(engine, recovery.NAMESPACE).get(recovery.NAME, "{}")
    is_ours = json.loads(adopted) == json.loads(keys)
    # A stack whose `up` failed early has no outputs, and may have no bucket.
    if not is_ours or ("kubeconfig" in engine.outputs() and restore.read_last_order(open_storage(engine))[0]):
        raise RefusedError(
            f"stack {engine.stack} is already deployed, and nothing was changed. Choose a stack that is not deployed."
            f" To take this cluster back in time, use `kube-ha restore --stack {engine.stack}`"
        )


def read_old_settings(old: ClusterStorage) -> Mapping[str, Any]:
    """Return the Kubernetes settings in the old cluster's newest inventory, or {} if the bucket has no inventory."""
    entries = old.store.list(SnapshotKeys(old.uid).inventories)
    newest = max((entry.key for entry in entries if entry.key.endswith("/settings.yaml")), default=None)
    return dict(json.loads(old.store.get(newest)[0]).get("kubernetes", {})) if newest else {}


def mismatches(old: Mapping[str, Any], settings: Settings) -> Iterator[str]:
    """Yield an instruction for each setting that must agree with the old cluster's, and does not."""
    network = settings.network
    for setting, name, value in (
        ("podCidr", "pod_cidr", network.pod_cidr),
        ("serviceCidr", "service_cidr", network.service_cidr),
        ("dnsDomain", "dns_domain", network.dns_domain),
    ):
        if old.get(name, str(value)) != str(value):
            yield f"set kube-ha:network.{setting} to {old[name]}"
    version = str(old.get("version", settings.kubernetes_version)).removeprefix("v")
    # The inventory can be a day older than an upgrade, so the next minor version is accepted too.
    old_minor, new_minor = (int(minor(text).split(".")[1]) for text in (version, settings.kubernetes_version))
    if new_minor not in (old_minor, old_minor + 1):
        yield f"set kube-ha:kubernetesVersion to {default_version(version)}"
