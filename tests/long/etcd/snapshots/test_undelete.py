"""The slower cases of bringing deleted objects back, with real API servers."""

import time
from typing import Any

import pytest

from kube_ha.cli.history import History
from kube_ha.cli.object_store import ClusterStorage
from kube_ha.cli.undelete import UndeleteOptions, select_state
from kube_ha.node.agent.backup import deleted, undelete
from kube_ha.node.etcd.snapshots import Request, RequestKind
from tests.support.snapshots import shop
from tests.support.snapshots.live_cluster import Live, live, stored
from tests.support.snapshots.uploading import uploading

__all__ = ["live", "stored"]

pytestmark = pytest.mark.timeout(400)


def test_what_no_snapshot_has_comes_back_from_the_changes(live: Live) -> None:
    context = live.context
    live.kubectl("create", "secret", "generic", "late", "--from-literal=password=hunter1")
    live.kubectl("patch", "secret", "late", "--patch", '{"stringData": {"password": "hunter2"}, "type": "Opaque"}')
    live.kubectl("label", "secret", "late", "kept=yes")
    live.kubectl("delete", "secret", "late")
    with uploading(context):
        time.sleep(3)
    known: Any = ClusterStorage("u1", context.cloud)  # type: ignore[arg-type]
    state = select_state(known, UndeleteOptions(namespace="default", object="secret/late"))
    assert (state.snapshot, "just before the deletion" in state.description) == (live.filled, True)
    ask = Request(id="r", namespace="default", object="secret/late", snapshot=state.snapshot, revision=state.revision)
    done = undelete.handle_request(context, ask.model_copy(update={"carry_out": True}))
    assert (done.error, done.report) == (None, ("brought back 1 Secret",))
    back = live.kubectl.get("secret", "late")
    assert back is not None
    assert (back["data"], back["metadata"]["labels"]) == ({"password": "aHVudGVyMg=="}, {"kept": "yes"})

    written = [one.revision for one in History(known).since(0) if one.key == b"/registry/secrets/default/late"]
    ask = Request(
        id="r", namespace="default", object="secrets/late", snapshot=state.snapshot, revision=written[-1],
        revisions=(written[0] - 1, *written),
    )  # fmt: skip
    told = undelete.handle_request(context, ask, RequestKind.VERSIONS)
    assert told.error is None
    assert "+ data.password: (hidden)" in told.report[0]
    assert told.report[1:3] == ("  data.password: changed (hidden)", '+ metadata.labels.kept: "yes"')
    assert "- kind: " in told.report[3]


def test_a_definition_comes_back_with_its_objects_and_what_was_changed_only_when_asked(live: Live) -> None:
    live.kubectl.apply([shop.CARTS])
    live.kubectl("wait", "--for=condition=Established", "crd/carts.example.com")
    live.kubectl.apply([shop.cart("default"), shop.cart("kube-public")])
    snapshot = live.public_source.snapshot().name
    live.kubectl("delete", "crd/carts.example.com")

    def done(**asked: Any) -> tuple[str, ...] | str:
        answer = undelete.handle_request(live.context, Request(id="r", snapshot=snapshot, carry_out=True, **asked))
        return answer.error or answer.report

    assert done(namespace="default") == ("brought back 1 Cart.example.com, 1 CustomResourceDefinition",)
    live.kubectl("patch", "cart", "first", "--type=merge", '--patch={"spec": {"apples": 0}}')
    assert done(object="crd/carts.example.com", overwrite=True) == ("brought back 2 Cart.example.com",)
    assert live.kubectl("get", "carts", "--all-namespaces", "--output=jsonpath={.items[*].spec.apples}") == "3 3"
    live.public_source.clear()


def test_what_is_still_being_deleted_is_named_with_what_holds_it(live: Live, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(deleted, "DELETION_TIMEOUT_SECONDS", 0)
    live.kubectl("patch", "configmap", "settings", '--patch={"metadata": {"finalizers": ["example.com/hold"]}}')
    live.kubectl("delete", "configmap", "settings", "--wait=false")
    answer = undelete.handle_request(live.context, Request(id="r", snapshot=live.filled, object="configmap/settings"))
    live.kubectl("patch", "configmap", "settings", '--patch={"metadata": {"finalizers": null}}')
    live.kubectl("create", "configmap", "settings")
    assert "ConfigMap settings is still being deleted (example.com/hold)" in str(answer.error)
