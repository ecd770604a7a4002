"""The slower undelete cases, with real API servers."""

import time
from typing import Any

import pytest

from kube_ha.cli.backup.history import History
from kube_ha.cli.backup.undelete import UndeleteOptions, select_state
from kube_ha.node.backup.objects import deleted, undelete
from kube_ha.node.backup.snapshots import Request, RequestKind
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.snapshots import shop
from tests.support.snapshots.live_cluster import LiveCluster, live, stored
from tests.support.snapshots.uploading import uploading

__all__ = ["live", "stored"]

pytestmark = pytest.mark.timeout(400)


def test_object_in_no_snapshot_is_restored_from_the_change_log(live: LiveCluster) -> None:
    context = live.context
    live.kubectl("create", "secret", "generic", "late", "--from-literal=password=hunter1")
    live.kubectl("patch", "secret", "late", "--patch", '{"stringData": {"password": "hunter2"}, "type": "Opaque"}')
    live.kubectl("label", "secret", "late", "kept=yes")
    live.kubectl("delete", "secret", "late")
    with uploading(context):
        time.sleep(3)
    storage: Any = ClusterStorage("u1", context.cloud)  # type: ignore[arg-type]
    state = select_state(storage, UndeleteOptions(namespace="default", object="secret/late"))
    assert (state.snapshot, "just before the deletion" in state.description) == (live.filled, True)
    request = Request(
        id="r", namespace="default", object="secret/late", snapshot=state.snapshot, revision=state.revision
    )
    done = undelete.handle_request(context, request.model_copy(update={"carry_out": True}))
    assert (done.error, done.report) == (None, ("recovered 1 Secret",))
    restored = live.kubectl.get("secret", "late")
    assert restored is not None
    assert (restored["data"], restored["metadata"]["labels"]) == ({"password": "aHVudGVyMg=="}, {"kept": "yes"})

    written = [
        change.revision for change in History(storage).since(0) if change.key == b"/registry/secrets/default/late"
    ]
    request = Request(
        id="r", namespace="default", object="secrets/late", snapshot=state.snapshot, revision=written[-1],
        revisions=(written[0] - 1, *written),
    )  # fmt: skip
    versions = undelete.handle_request(context, request, RequestKind.VERSIONS)
    assert versions.error is None
    assert "+ data.password: (hidden)" in versions.report[0]
    assert versions.report[1:3] == ("  data.password: changed (hidden)", '+ metadata.labels.kept: "yes"')
    assert "- kind: " in versions.report[3]


def test_crd_is_restored_with_its_objects_and_overwrites_only_on_request(live: LiveCluster) -> None:
    live.kubectl.apply([shop.CARTS])
    live.kubectl("wait", "--for=condition=Established", "crd/carts.example.com")
    live.kubectl.apply([shop.cart("default"), shop.cart("kube-public")])
    snapshot = live.world.snapshot().name
    live.kubectl("delete", "crd/carts.example.com")

    def done(**fields: Any) -> tuple[str, ...] | str:
        answer = undelete.handle_request(live.context, Request(id="r", snapshot=snapshot, carry_out=True, **fields))
        return answer.error or answer.report[:1]

    assert done(namespace="default") == ("recovered 1 Cart.example.com, 1 CustomResourceDefinition",)
    live.kubectl("patch", "cart", "first", "--type=merge", '--patch={"spec": {"apples": 0}}')
    assert done(object="crd/carts.example.com", overwrite=True) == ("recovered 2 Cart.example.com",)
    assert live.kubectl("get", "carts", "--all-namespaces", "--output=jsonpath={.items[*].spec.apples}") == "3 3"
    live.world.clear()


def test_error_names_the_finalizer_of_an_object_that_is_still_terminating(
    live: LiveCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deleted, "DELETION_TIMEOUT_SECONDS", 0)
    live.kubectl("patch", "configmap", "settings", '--patch={"metadata": {"finalizers": ["example.com/hold"]}}')
    live.kubectl("delete", "configmap", "settings", "--wait=false")
    answer = undelete.handle_request(live.context, Request(id="r", snapshot=live.filled, object="configmap/settings"))
    live.kubectl("patch", "configmap", "settings", '--patch={"metadata": {"finalizers": null}}')
    live.kubectl("create", "configmap", "settings")
    assert "ConfigMap settings is still being deleted (example.com/hold)" in str(answer.error)
