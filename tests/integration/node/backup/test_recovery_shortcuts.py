"""Undelete and restore avoid repeated work and idle waits, and get the same results from a real API server."""

import subprocess
from collections import Counter
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.cli.backup.history import History
from kube_ha.node.backup import change_writer, replay, restored_leases
from kube_ha.node.backup.objects import discovery, listing, recreation
from kube_ha.node.backup.objects.direct_requests import DirectClient
from kube_ha.node.backup.objects.undelete import handle_request
from kube_ha.node.backup.restore import Progress
from kube_ha.node.backup.snapshots import Request
from kube_ha.node.etcd.record import RestoreOrder
from kube_ha.node.kubernetes.api.kubectl import Kubectl, ReadError
from kube_ha.node.kubernetes.api.objects import identity
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.agent.processes import eventually
from tests.support.snapshots import shop
from tests.support.snapshots.applications import HOLD, manifest
from tests.support.snapshots.live_cluster import live, stored
from tests.support.snapshots.uploading import uploading

__all__ = ["live", "stored"]

pytestmark = pytest.mark.timeout(600)


def in_namespace(name, objects):
    return [{**obj, "metadata": {**obj["metadata"], "namespace": name}} for obj in objects]


def revision_of(live, *selection):
    return int(live.kubectl.get(*selection)["metadata"]["resourceVersion"])


def record_changes(live, revision, monkeypatch):
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 0.3)
    with uploading(live.context):
        eventually(lambda: History(ClusterStorage("u1", live.context.cloud)).base_snapshot(revision), "the change log")


def test_undelete_opens_the_earlier_state_once_and_starts_no_process_for_an_object(live, monkeypatch):
    kinds = ("ConfigMap", "Secret", "ServiceAccount")
    objects = in_namespace("cheap", [manifest("v1", kind, f"n{number}") for kind in kinds for number in range(10)])
    live.kubectl("create", "namespace", "cheap")
    live.kubectl.apply(objects)
    live.kubectl.delete(objects[:1])
    live.kubectl("label", "configmap/n1", "--namespace=cheap", "last=yes")
    record_changes(live, revision := revision_of(live, "configmap/n1", "--namespace=cheap"), monkeypatch)
    live.kubectl.delete(objects)
    request = Request(id="first", namespace="cheap", snapshot=live.filled, revision=revision)
    with monkeypatch.context() as patch:
        patch.setattr(subprocess, "Popen", started := Mock(wraps=subprocess.Popen))
        patch.setattr(live.context.cloud, "download", download := Mock(wraps=live.context.cloud.download))
        write = replay.Replayer.write
        patch.setattr(replay.Replayer, "write", lambda *arguments: (transactions.append(1), write(*arguments)))
        transactions = []
        preview = handle_request(live.context, request)
        done = handle_request(
            live.context, request.model_copy(update={"id": "b", "carry_out": True, "preview": "first"})
        )
    assert preview.report[0] == "would recover 9 ConfigMap, 10 Secret, 10 ServiceAccount"
    assert done.report[0] == "recovered 9 ConfigMap, 10 Secret, 10 ServiceAccount"
    programs = Counter(next(Path(word).name for word in call.args[0] if "/" in word) for call in started.call_args_list)
    assert (download.call_count, programs["kube-apiserver"], len(transactions)) == (1, 1, 1)
    assert programs["kubectl"] < len(objects) / 2
    metadata = live.kubectl.get("configmap/n1", "--namespace=cheap", listing.WITH_MANAGERS)["metadata"]
    assert metadata["labels"] == {"last": "yes"}


def test_terminating_object_leads_to_its_original_revision(live, monkeypatch):
    held = manifest("v1", "Secret", "held")
    held["metadata"] |= {"namespace": "default", "finalizers": [HOLD]}
    live.kubectl.apply([held])
    live.kubectl.delete([held])
    record_changes(live, revision := revision_of(live, "secret/held"), monkeypatch)
    live.kubectl("patch", "secret/held", '--patch={"metadata": {"finalizers": null}}')
    request = Request(id="r", namespace="default", object="secret/held", snapshot=live.filled, revision=revision)
    assert handle_request(live.context, request).earlier_revision == revision - 1


def test_direct_requests_list_the_same_objects_as_kubectl(live, monkeypatch):
    live.kubectl.apply([shop.CARTS])
    discovery.wait_until_served(live.kubectl, [shop.CARTS])
    live.kubectl.apply([shop.cart("default")])
    monkeypatch.setattr("kube_ha.node.backup.objects.direct_requests.PAGE", 1)

    def listed():
        crds = discovery.definitions(live.kubectl)
        old = list(listing.list_all(live.kubectl, crds, "--namespace=default"))
        examples = [*old, {**shop.cart("default"), "apiVersion": "never.example/v1"}]
        return old, sorted(listing.list_types_of(live.kubectl, examples, None), key=identity)

    direct = listed()
    assert {"Cart", "Secret", "ConfigMap", "Service"} <= {obj["kind"] for obj in direct[1]}
    monkeypatch.setattr(Kubectl, "read", Mock(side_effect=ReadError("timed out")))
    assert listed() == direct


def test_embedded_object_is_stored_with_the_same_bytes_as_by_kubectl(live):
    data = {"z": ["a && b > c < d", "gr\u00fc\u00df \u2028 \U0001f600 \t"], "a": {"n": 1.5}}
    direct, reference = in_namespace(
        "default", [manifest("apps/v1", "ControllerRevision", name, data=data, revision=1) for name in ("a", "b")]
    )
    DirectClient(live.kubectl).create(direct)
    recreation.send(live.kubectl, "create", [reference])
    # The API server encodes the object again for a patch, and refuses if the bytes of `data` change.
    for name in ("b", "a"):
        live.kubectl("label", f"controllerrevision/{name}", "patched=yes")
    first, second = (
        live.kubectl("get", f"--raw=/apis/apps/v1/namespaces/default/controllerrevisions/{name}").partition('"data":')[
            2
        ]
        for name in ("a", "b")
    )
    assert first == second != ""


@pytest.mark.parametrize(
    ("stopped", "is_renewed", "holder"),
    [("abc", False, None), ("ab", False, "old"), ("abc", True, "old")],
    ids=["all nodes stopped", "one node may still lead", "renewed since the restore"],
)
def test_restored_lease_is_released_only_if_no_leader_can_hold_it(live, stopped, is_renewed, holder):
    spec = {"holderIdentity": "old", "leaseDurationSeconds": 15, "leaseTransitions": 3}
    # The controller manager's Lease is missing, as in a snapshot of a new cluster.
    live.kubectl.apply(
        in_namespace("kube-system", [manifest("coordination.k8s.io/v1", "Lease", "kube-scheduler", spec=spec)])
    )
    selection = ("lease/kube-scheduler", "--namespace=kube-system")
    order = RestoreOrder(
        generation=2, token="t", members={"a": "https://a:2380"}, snapshot="s", sha256="0", masters=tuple("abc"),  # noqa: S106
        begins_at=revision_of(live, *selection) - is_renewed,
    )  # fmt: skip
    restored_leases.release_all(live.context, Progress(order, stopped=frozenset(stopped)))
    result = live.kubectl.get(*selection)["spec"]
    assert (result.pop("holderIdentity", None), result) == (holder, {"leaseDurationSeconds": 15, "leaseTransitions": 3})
