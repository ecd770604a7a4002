"""The `restore-drill` step: test that snapshots can be restored.

One control plane node at a time restores a snapshot into a temporary etcd, reads it through a temporary API server, and
compares the objects with the live cluster. The result is stored with the snapshot, exported as metrics and shown in the
machine's status.
"""

import json
import time
from pathlib import Path
from typing import Any, Final

from kube_ha.node.backup.changes_verification import verify_change_log
from kube_ha.node.backup.objects.comparison import LIST_PATHS, Comparison, compare, list_items
from kube_ha.node.backup.snapshot_file import CouldNotRunError, DamagedError, TookTooLongError, inspect
from kube_ha.node.backup.snapshot_store import BrokenSnapshotError
from kube_ha.node.backup.snapshots import Catalogue, Metadata, Proof, RequestKind, drill_due
from kube_ha.node.backup.state import downloaded_snapshot
from kube_ha.node.backup.take_snapshot import store
from kube_ha.node.backup.throwaway import ControlPlaneInputs, ThrowawayError, open_snapshot
from kube_ha.node.base import requests, size
from kube_ha.node.base.background import Background
from kube_ha.node.base.files import write
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context, NotYetError, Step
from kube_ha.node.etcd.downgrade import minor
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.keys.certificates import parse_ca
from kube_ha.node.keys.master_keys import PKI, encryption_configuration
from kube_ha.node.kubernetes import static_pods
from kube_ha.node.kubernetes.api.kubectl import Kubectl, KubectlError, KubectlTimeoutError, local_kubectl

ROUND_SECONDS: Final = 30.0
"""Interval between checks for a request that came without a notice."""
SCHEDULE_CHECK_SECONDS: Final = 600.0

DRILL_SECONDS: Final = 86400.0
FIRST_SECONDS: Final = 3600.0
"""Seconds between a cluster's first snapshot and its first restore test. A failed test is repeated after the same
delay.
"""

LOCK_SECONDS: Final = 60.0
"""Duration of the restore test lock. If a node dies during a test, another node takes over after this time.

The duration can be short, because it is harmless if two nodes run the test.
"""

PURPOSE: Final = "restore drill"

BAD_SNAPSHOT_ERRORS: Final = (DamagedError, BrokenSnapshotError, ThrowawayError, KubectlError, ValueError, KeyError)
"""Errors that mean that the snapshot is bad. Other errors are problems of this machine or the cloud."""


class RestoreDrill(Step):
    name = "restore-drill"

    def __init__(self) -> None:
        self._background: Background | None = None
        self._lock: ClusterLock | None = None
        self._checked_at = float("-inf")

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        if self._background is None:
            self._background = Background(
                context, self.name, lambda: self.round(context), ROUND_SECONDS, serves_requests=True
            )
            self._background.start()

    def round(self, context: Context) -> None:
        self._lock = self._lock or ClusterLock(context.cloud, store(context).keys.drill_lock, context.machine.name)
        try:
            self._serve_request(context, self._lock)
            if time.monotonic() - self._checked_at >= SCHEDULE_CHECK_SECONDS:
                self._checked_at = time.monotonic()
                self._run_if_due(context, self._lock)
        except LockedError as error:
            context.log.changed(self.name, str(error))

    def _serve_request(self, context: Context, lock: ClusterLock) -> None:
        if requests.pending(context, RequestKind.DRILL) is None:
            return
        with lock.hold_while_alive(PURPOSE, LOCK_SECONDS):
            # Another node may have handled the request while this node waited for the lock.
            if request := requests.pending(context, RequestKind.DRILL):
                requests.serve(context, RequestKind.DRILL, request, lambda: drill(context, request.snapshot))

    def _run_if_due(self, context: Context, lock: ClusterLock) -> None:
        catalogue = store(context).catalogue()
        proof = last_proof(context, catalogue)
        if proof is not None:
            publish(context, proof)
        interval = DRILL_SECONDS if proof is None or proof.proven else FIRST_SECONDS
        test_times = [proof.time] if proof else []
        if not context.is_overloaded and drill_due(
            test_times, catalogue.snapshots, interval, FIRST_SECONDS, time.time()
        ):
            with lock.hold_while_alive(PURPOSE, LOCK_SECONDS):
                if last_proof(context, store(context).catalogue()) == proof:
                    drill(context, None)


def drill(context: Context, name: str | None) -> str:
    """Test that a snapshot can be restored, store the result in the bucket, and return the snapshot's name.

    If `name` is None, test the newest snapshot.

    Raises:
        NotYetError: There is no snapshot or no live API server, or the test timed out.
        StepError, CloudError: This machine cannot run the test. The snapshot may still be valid.
    """
    started, snapshot_store = time.monotonic(), store(context)
    if name is None:
        newest = snapshot_store.catalogue().newest
        if newest is None:
            raise NotYetError("there is no snapshot yet")
        name = newest.name
    try:
        metadata = snapshot_store.metadata(name)
        check_etcd_version(context, metadata)
        comparison = compare_with_live(context, name, metadata)
        proven, message = comparison.passed, comparison.message
    except CouldNotRunError as error:
        raise NotYetError(f"the restore test of {name} could not run. Try again later: {error}") from None
    except (TookTooLongError, KubectlTimeoutError) as error:
        raise NotYetError(
            f"the restore test is inconclusive, because reading snapshot {name} timed out: {describe_error(error)}"
        ) from None
    except BAD_SNAPSHOT_ERRORS as error:
        proven, message = False, " ".join(str(error).split()) or type(error).__name__
    replay_error = verify_change_log(context, name) if proven and context.machine.snapshots.changes else None
    proof = Proof(
        time=time.time(), machine=context.machine.name, proven=proven, seconds=time.monotonic() - started,
        message=message if replay_error != "" else f"{message}; change log verified", changes=replay_error or "",
    )  # fmt: skip
    context.cloud.put(snapshot_store.keys.proof(name), proof.encode())
    context.log(
        "restore-drill", f"{name}: restore test {'passed' if proven else 'FAILED'} in {proof.seconds:.0f} s: {message}"
    )
    # Publish the result of the newest tested snapshot. A requested test of an old snapshot must not override it.
    if (newest_proof := last_proof(context, snapshot_store.catalogue())) is not None:
        publish(context, newest_proof)
    return name


def check_etcd_version(context: Context, metadata: Metadata) -> None:
    """Raise `NotYetError` if etcd was downgraded to a version that cannot open the snapshot."""
    desired = size.read(context.cloud)
    if desired is not None and desired.etcd is not None and minor(metadata.etcd) > minor(desired.etcd):
        raise NotYetError(
            f"cannot test the snapshot. It was written by etcd {metadata.etcd}, but the stack now uses the"
            f" older etcd {desired.etcd}. Take a new snapshot"
        )


def compare_with_live(context: Context, name: str, metadata: Metadata) -> Comparison:
    with downloaded_snapshot(context, name, metadata) as path:
        contents = inspect(context.paths.binaries / "etcdutl", path)
        with open_snapshot(control_plane_inputs(context), path, path.parent) as restored:
            # Read the snapshot first, so that concurrent changes appear as newer live objects.
            old = read(restored)
        try:
            live = read(local_kubectl(context))
        except KubectlError as error:
            raise NotYetError(
                "the restore test cannot compare the snapshot with the live cluster, because reading the live"
                f" objects failed: {error}"
            ) from None
        return compare(old, live, contents.revision)


def read(kubectl: Kubectl) -> list[Any]:
    return [obj for path in LIST_PATHS for obj in list_items(json.loads(kubectl("get", f"--raw={path}")))]


def control_plane_inputs(context: Context) -> ControlPlaneInputs:
    """Return this node's keys and binaries for a temporary control plane.

    Raises:
        NotYetError: This node's API server is not running.
    """
    root, binaries = context.paths.root, context.paths.binaries
    encryption = context.paths.run / "encryption-of-snapshots.json"
    write(encryption, json.dumps(encryption_configuration(context, every=True)).encode())
    live = static_pods.processes(static_pods.API_SERVER)
    if not live:
        raise NotYetError(
            "cannot open the snapshot, because this node's API server is not running. Try again when"
            " `kube-ha status` shows that the node is ready"
        )
    return ControlPlaneInputs(
        etcd=binaries / "etcd",
        etcdutl=binaries / "etcdutl",
        # Use the running container's binary. This path keeps the copy from being mistaken for the live API server.
        api_server=Path(f"/proc/{live[0]}/exe"),
        kubectl=binaries / "kubectl",
        kubernetes_ca=parse_ca(context.cloud.secret("kubernetes-ca"), "kubernetes-ca"),
        etcd_ca=parse_ca(context.cloud.secret("etcd-client-ca"), "etcd-client-ca"),
        service_account_public=root / PKI / "sa.pub",
        service_account_key=root / PKI / "sa.key",
        encryption=encryption,
    )


def last_proof(context: Context, catalogue: Catalogue) -> Proof | None:
    tested = [snapshot.name for snapshot in catalogue.snapshots if snapshot.name in catalogue.proofs]
    return store(context).proof(tested[-1]) if tested else None


def publish(context: Context, proof: Proof) -> None:
    context.metrics.set("restore_drill_proven", proof.proven)
    context.metrics.set("restore_drill_timestamp_seconds", proof.time)
    context.metrics.set("restore_drill_seconds", proof.seconds)
    if proof.proven:
        context.warnings.pop("proof", None)
    else:
        context.warnings["proof"] = f"the newest tested snapshot failed its restore test: {proof.message}"
    if proof.changes:
        context.warnings["changes-proof"] = (
            f"the change log before the newest snapshot failed verification: {proof.changes}"
        )
    else:
        context.warnings.pop("changes-proof", None)
