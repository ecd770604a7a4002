"""The step `restore-drill`: a backup that was never restored is not a backup.

One master at a time downloads a snapshot, restores it beside the cluster, reads it through an API server of its own,
and compares what it reads with what is live. The result is kept with the snapshot, as a metric and in the status.
"""

import json
import time
from pathlib import Path
from typing import Any, Final

from kube_ha.node.agent.backup.changes_proof import disproof
from kube_ha.node.agent.backup.comparison import LISTS, Comparison, compare, objects
from kube_ha.node.agent.backup.snapshot_file import DamagedError, TookTooLongError, inspect
from kube_ha.node.agent.backup.snapshot_store import BrokenSnapshotError
from kube_ha.node.agent.backup.state import fetched
from kube_ha.node.agent.backup.take_snapshot import store
from kube_ha.node.agent.backup.throwaway import Kit, ThrowawayError, opened
from kube_ha.node.agent.base import requests
from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError, KubectlTimeoutError, local
from kube_ha.node.agent.kubernetes import static_pods
from kube_ha.node.agent.kubernetes.master_keys import PKI, encryption_configuration
from kube_ha.node.agent.step import Context, NotYetError, Step
from kube_ha.node.boot import size
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd.downgrade import minor
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.snapshots import Catalogue, Metadata, Proof, RequestKind, drill_due
from kube_ha.node.kubernetes.certificates import authority

ROUND_SECONDS: Final = 10.0
LOOK_SECONDS: Final = 600.0
"""How often a master looks whether a drill is due."""

DRILL_SECONDS: Final = 86400.0
FIRST_SECONDS: Final = 3600.0
"""From a cluster's first snapshot to its first drill, and from a drill that found something to the next one."""

LOCK_SECONDS: Final = 60.0
"""So long after a master died in a drill another one takes over: nothing is lost when two masters do it."""

PURPOSE: Final = "restore drill"

BAD: Final = (DamagedError, BrokenSnapshotError, ThrowawayError, KubectlError, ValueError, KeyError)
"""Errors that blame the snapshot; any other is about this machine or its cloud."""


class RestoreDrill(Step):
    """Daily, and when somebody asks."""

    name = "restore-drill"

    def __init__(self) -> None:
        self._background: Background | None = None
        self._lock: ClusterLock | None = None
        self._looked = float("-inf")

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        if self._background is None:
            self._background = Background(context, self.name, lambda: self.round(context), ROUND_SECONDS)
            self._background.start()

    def round(self, context: Context) -> None:
        """Look once, and act."""
        self._lock = self._lock or ClusterLock(context.cloud, store(context).keys.drill_lock, context.machine.name)
        try:
            self._serve_request(context, self._lock)
            if time.monotonic() - self._looked >= LOOK_SECONDS:
                self._looked = time.monotonic()
                self._keep_schedule(context, self._lock)
        except LockedError as error:
            context.log.changed(self.name, str(error))

    def _serve_request(self, context: Context, lock: ClusterLock) -> None:
        if requests.pending(context, RequestKind.DRILL) is None:
            return
        with lock.hold_while_alive(PURPOSE, LOCK_SECONDS):
            # Another master may have served it while this one waited.
            if request := requests.pending(context, RequestKind.DRILL):
                requests.serve(context, RequestKind.DRILL, request, lambda: drill(context, request.snapshot))

    def _keep_schedule(self, context: Context, lock: ClusterLock) -> None:
        found = store(context).catalogue()
        proof = last_proof(context, found)
        if proof is not None:
            publish(context, proof)
        every = DRILL_SECONDS if proof is None or proof.proven else FIRST_SECONDS
        known = [proof.time] if proof else []
        if drill_due(known, found.snapshots, every, FIRST_SECONDS, time.time()):
            with lock.hold_while_alive(PURPOSE, LOCK_SECONDS):
                if last_proof(context, store(context).catalogue()) == proof:
                    drill(context, None)


def drill(context: Context, name: str | None) -> str:
    """Restore and compare the snapshot called `name`, or the newest; leaves its proof. Its name.

    Raises:
        NotYetError: there is no snapshot, no live API server to compare with, or no time to find out.
        StepError, CloudError: this machine cannot; none of these says anything about the snapshot.
    """
    begun, known = time.monotonic(), store(context)
    if name is None:
        newest = known.catalogue().newest
        if newest is None:
            raise NotYetError("there is no snapshot yet")
        name = newest.name
    try:
        metadata = known.metadata(name)
        refuse_newer(context, metadata)
        comparison = examine(context, name, metadata)
        proven, message = comparison.good, comparison.message
    except (TookTooLongError, KubectlTimeoutError) as error:
        raise NotYetError(f"{name}: took too long to read, which says nothing of the snapshot: {error}") from None
    except BAD as error:
        proven, message = False, " ".join(str(error).split()) or type(error).__name__
    wrong = disproof(context, name) if proven and context.machine.snapshots.changes else None
    proof = Proof(
        time=time.time(), machine=context.machine.name, proven=proven, seconds=time.monotonic() - begun,
        message=message if wrong != "" else f"{message}; the changes before it lead to the same", changes=wrong or "",
    )  # fmt: skip
    context.cloud.put(known.keys.proof(name), proof.encode())
    context.log("restore-drill", f"{name}: {'proven' if proven else 'NOT GOOD'} in {proof.seconds:.0f} s: {message}")
    # That an old one is bad, as somebody may have asked, says nothing about what would be restored today.
    if (newest_proof := last_proof(context, known.catalogue())) is not None:
        publish(context, newest_proof)
    return name


def refuse_newer(context: Context, metadata: Metadata) -> None:
    """Raise `NotYetError` where the stack went back to an etcd that does not open the snapshot; a newer one will."""
    told = size.read(context.cloud)
    if told is not None and told.etcd is not None and minor(metadata.etcd) > minor(told.etcd):
        raise NotYetError(f"etcd {metadata.etcd} wrote it, and the stack has {told.etcd} now: take another snapshot")


def examine(context: Context, name: str, metadata: Metadata) -> Comparison:
    """Everything that can be found out about a snapshot."""
    with fetched(context, name, metadata) as path:
        contents = inspect(context.paths.binaries / "etcdutl", path)
        with opened(kit(context), path, path.parent) as restored:
            # The snapshot first: what changes meanwhile is later in the live ones.
            old = read(restored)
        try:
            live = read(local(context))
        except KubectlError as error:
            raise NotYetError(f"the live API server, to compare with: {error}") from None
        return compare(old, live, contents.revision)


def read(kubectl: Kubectl) -> list[Any]:
    """The objects that are compared."""
    return [one for path in LISTS for one in objects(json.loads(kubectl("get", f"--raw={path}")))]


def kit(context: Context) -> Kit:
    """This master's own keys and binaries.

    Raises:
        NotYetError: its API server does not run.
    """
    root, binaries = context.paths.root, context.paths.binaries
    encryption = context.paths.run / "encryption-of-snapshots.json"
    write(encryption, json.dumps(encryption_configuration(context, every=True)).encode())
    live = static_pods.processes(static_pods.API_SERVER)
    if not live:
        raise NotYetError("the API server of this node does not run: there is nothing to compare with")
    return Kit(
        etcd=binaries / "etcd",
        etcdutl=binaries / "etcdutl",
        # The very binary that serves, out of its container; its path keeps it from being taken for the live one.
        api_server=Path(f"/proc/{live[0]}/exe"),
        kubectl=binaries / "kubectl",
        kubernetes_ca=authority(context.cloud.secret("kubernetes-ca"), "kubernetes-ca"),
        etcd_ca=authority(context.cloud.secret("etcd-client-ca"), "etcd-client-ca"),
        service_account_public=root / PKI / "sa.pub",
        service_account_key=root / PKI / "sa.key",
        encryption=encryption,
    )


def last_proof(context: Context, found: Catalogue) -> Proof | None:
    """Of the newest snapshot that has one."""
    drilled = [one.name for one in found.snapshots if one.name in found.proofs]
    return store(context).proof(drilled[-1]) if drilled else None


def publish(context: Context, proof: Proof) -> None:
    """As metrics, and where it is bad in the status."""
    context.metrics.set("restore_drill_proven", proof.proven)
    context.metrics.set("restore_drill_timestamp_seconds", proof.time)
    context.metrics.set("restore_drill_seconds", proof.seconds)
    if proof.proven:
        context.concerns.pop("proof", None)
    else:
        context.concerns["proof"] = f"the newest snapshot that was drilled is not good: {proof.message}"
    if proof.changes:
        context.concerns["changes-proof"] = (
            f"what was written before the newest snapshot was not kept well: {proof.changes}"
        )
    else:
        context.concerns.pop("changes-proof", None)
