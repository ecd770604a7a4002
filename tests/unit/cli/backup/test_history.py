"""The change history shown to users, and the search for the start of a deletion."""

import gzip
import json
import time
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli.backup.audit_trail import AuditTrail, read
from kube_ha.cli.backup.changes import ChangesOptions, Row, build_rows, parse_object, parse_since
from kube_ha.cli.backup.history import find_deletion
from kube_ha.cli.backup.stored import Name, is_kind, is_terminating, last_manager, parse_key
from kube_ha.local.cloud.objects import Bucket
from kube_ha.node.backup.changes import Change
from kube_ha.node.backup.cluster_inventory import utc_date
from kube_ha.node.backup.objects.differences import differences
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.memory_cloud import SOMEWHERE
from tests.support.snapshots.bucket_cloud import BucketCloud


def stored(*, ending: bool = False) -> bytes:
    """Return a Namespace as the API server stores it in etcd."""
    metadata = field(1, b"shop") + field(5, b"uid") + (field(9, field(1, 1_700_000_000)) if ending else b"")
    return b"k8s\0" + field(1, field(1, b"v1") + field(2, b"Namespace")) + field(2, field(1, metadata))


@pytest.mark.parametrize(
    ("key", "name"),
    [
        ("/registry/deployments/shop/web", Name("deployments", "shop", "web")),
        ("/registry/services/specs/shop/web", Name("services", "shop", "web")),
        ("/registry/services/endpoints/shop/web", Name("endpoints", "shop", "web")),
        ("/registry/minions/worker-1", Name("nodes", "", "worker-1")),
        ("/registry/example.com/carts/shop/c", Name("carts", "shop", "c", "example.com")),
        ("/registry/apiextensions.k8s.io/customresourcedefinitions/carts.example.com",
         Name("customresourcedefinitions", "", "carts.example.com", "apiextensions.k8s.io")),
        ("/registry/health", None),
        ("compact_rev_key", None),
    ],
)  # fmt: skip
def test_etcd_key_is_parsed_into_an_object_name(key: str, name: Name | None) -> None:
    assert parse_key(key.encode()) == name


@pytest.mark.parametrize("kind", ["deploy", "deployment", "Deployments", "deployments.apps"])
def test_kind_matches_its_short_singular_and_qualified_names(kind: str) -> None:
    assert is_kind("deployments", kind)
    assert not is_kind("daemonsets", kind)


def test_kind_matches_irregular_plurals() -> None:
    assert is_kind("networkpolicies", "networkpolicy")
    assert is_kind("ingresses", "ingress")


def test_terminating_object_is_detected_in_protobuf_and_json() -> None:
    assert is_terminating(stored(ending=True))
    assert not is_terminating(stored())
    assert is_terminating(json.dumps({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}).encode())
    assert not is_terminating(b'{"metadata": {}}')
    assert not is_terminating(b"k8s:enc:secretbox:v1:key1:\xff\xfe")


SHOP, WEB = b"/registry/namespaces/shop", b"/registry/deployments/shop/web"
LIFE = (
    Change(10, SHOP, stored(), version=1, time=100),
    Change(11, WEB, b"{}", version=1, time=101),
    Change(12, WEB, b"{}", version=2, time=102),
    Change(13, WEB, b"{}", version=3, time=103),
    Change(14, SHOP, stored(ending=True), version=2, time=104),
    Change(15, WEB, deleted=True, time=105),
    Change(16, SHOP, stored(ending=True), version=3, time=106),
    Change(17, SHOP, deleted=True, time=107),
)


@pytest.mark.parametrize(
    ("later", "wanted", "revision"),
    [
        ((), ("shop", ""), 14),
        ((Change(18, SHOP, stored(), version=1),), ("shop", ""), 14),
        ((), ("shop", "deploy/web"), 15),
        ((), ("shop", "deploy/other"), None),
        ((), ("other", ""), None),
    ],
    ids=["a namespace", "made again since", "an object", "never there", "another namespace"],
)
def test_deletion_starts_at_the_revision_of_the_delete_request(
    later: tuple[Change, ...], wanted: tuple[str, str], revision: int | None
) -> None:
    began = find_deletion(reversed((*LIFE, *later)), *wanted)
    assert (began.revision if began else None) == revision


def test_consecutive_changes_are_merged_into_one_row() -> None:
    web, shop = Name("deployments", "shop", "web"), Name("namespaces", "", "shop")
    noise = Change(9, b"/registry/leases/kube-system/x", b"", version=5)
    assert build_rows((noise, *LIFE), ChangesOptions("30m", namespace="shop"), AuditTrail()) == [
        Row("created", shop, 100, 100), Row("created", web, 101, 101), Row("changed", web, 102, 103, 2),
        Row("changed", shop, 104, 106, 2), Row("deleted", web, 105, 105), Row("deleted", shop, 107, 107),
    ]  # fmt: skip
    assert [
        row.name.resource for row in build_rows((noise, *LIFE), ChangesOptions("30m", kind="lease"), AuditTrail())
    ] == ["leases"]


def event(verb: str, at: float, resource: str, name: str = "", **other: Any) -> dict[str, Any]:
    """Return an audit log event in the namespace `shop`."""
    reference = {"resource": resource, "namespace": "shop", "name": name, "apiVersion": "v1"}
    return {
        "verb": verb, "user": {"username": other.get("user", "ada")}, "userAgent": "kubectl/v1.37.0 (linux/amd64)",
        "objectRef": reference, "responseStatus": {"code": other.get("code", 200)},
        "stageTimestamp": datetime.fromtimestamp(at, UTC).isoformat(timespec="microseconds").replace("+00:00", "Z"),
    }  # fmt: skip


def test_changes_are_attributed_from_the_audit_log() -> None:
    controllers = "system:serviceaccount:kube-system:"
    trail = AuditTrail(
        [
            event("create", 100.1, "namespaces", "shop"),
            event("create", 101.1, "deployments", "web"),
            event("patch", 102.1, "deployments", "web", user="eve", code=403),
            event("patch", 102.1, "deployments", "web", user="bob"),
            event("update", 103.1, "deployments", "web", user=f"{controllers}deployment-controller"),
            event("delete", 104.1, "namespaces", "shop", user="bob"),
            event("deletecollection", 104.9, "deployments", user=f"{controllers}namespace-controller"),
        ]
    )
    rows = [
        (row.action, str(row.name), ", ".join(row.authors))
        for row in build_rows(LIFE, ChangesOptions("30m", namespace="shop"), trail)
    ]
    assert rows == [
        ("created", "namespaces/shop", "ada (kubectl)"),
        ("created", "deployments/shop/web", "ada (kubectl)"),
        ("changed", "deployments/shop/web", "bob (kubectl), deployment-controller"),
        ("changed", "namespaces/shop", "bob (kubectl)"),
        ("deleted", "deployments/shop/web", "namespace-controller"),
        ("deleted", "namespaces/shop", "bob (kubectl)"),
    ]


def test_truncated_audit_log_is_read_up_to_the_last_complete_line(tmp_path: Path) -> None:
    store, now = BucketCloud(SOMEWHERE, Bucket(tmp_path)), time.time()
    lines = [json.dumps(event(verb, now, "deployments", "web"), separators=(",", ":")) for verb in ("get", "delete")]
    piece = gzip.compress("\n".join([*lines, lines[1][:40]]).encode())
    store.put(f"{Keys('u1').audit}{utc_date(now)}/master-1-1.log.gz", piece)
    trail = read(ClusterStorage("u1", store), now - 60, now)
    assert trail.author(Name("deployments", "shop", "web"), now, "deleted") == "ada (kubectl)"
    assert trail.author(Name("deployments", "shop", "web"), now - 60, "deleted") == ""


def test_last_manager_is_read_from_managed_fields() -> None:
    entries = [("kubectl-create", 5), ("kube-controller-manager", 9), ("helm", 7)]
    packed = b"".join(field(17, field(1, name.encode()) + field(4, field(1, at))) for name, at in entries)
    value = b"k8s\0" + field(1, field(1, b"v1")) + field(2, field(1, field(1, b"shop") + packed))
    assert last_manager(value) == "kube-controller-manager"
    assert last_manager(stored()) == last_manager(b"k8s:enc:secretbox:v1:key1:\xff\xfe") == last_manager(b"") == ""
    managed_fields = [{"manager": name, "time": f"2026-01-01T00:00:0{at}Z"} for name, at in entries]
    assert (
        last_manager(json.dumps({"metadata": {"managedFields": managed_fields}}).encode()) == "kube-controller-manager"
    )


def test_differences_are_listed_per_field() -> None:
    old = {"kind": "Deployment", "spec": {"replicas": 1, "containers": [{"name": "a", "image": "x:1"}]}}
    new = {
        "kind": "Deployment", "metadata": {"generation": 2, "labels": {"l": "v"}},
        "spec": {"replicas": 3, "containers": [{"name": "new"}, {"name": "a", "image": "x:2"}]},
    }  # fmt: skip
    assert differences(old, new) == [
        '+ metadata.labels.l: "v"', '  spec.containers[a].image: "x:1" → "x:2"', '+ spec.containers[new].name: "new"',
        "  spec.replicas: 1 → 3",
    ]  # fmt: skip
    assert differences(new, None)[0] == '- kind: "Deployment"'


def test_values_of_secrets_are_not_shown() -> None:
    copy = {"kubectl.kubernetes.io/last-applied-configuration": "hunter2", "mine": "hunter2"}
    old = {"kind": "Secret", "metadata": {"annotations": copy}, "data": {"password": "hunter1", "gone": "hunter0"}}
    new = {"kind": "Secret", "data": {"password": "hunter2"}, "stringData": {"new": "hunter3"}}
    lines = differences(old, new)
    assert "  data.password: changed (hidden)" in lines
    assert all("hunter" not in line for before, after in ((old, new), (new, old), (None, new), (old, None))
               for line in differences(before, after))  # fmt: skip


@pytest.mark.parametrize(("text", "ago"), [("30m", 1800), ("2h", 7200), ("90 s", 90), ("10 minutes ago", 600)])
def test_since_accepts_a_duration(text: str, ago: int) -> None:
    now = datetime(2026, 12, 18, 10, 0, tzinfo=UTC)
    assert parse_since(text, now) == now.timestamp() - ago


def test_invalid_since_or_object_is_refused_with_the_accepted_forms() -> None:
    with pytest.raises(RefusedError, match=r"--since soon is invalid: expected .*30m"):
        parse_since("soon", datetime.now(UTC))
    with pytest.raises(RefusedError, match="--object web: expected kind/namespace/name"):
        parse_object(ChangesOptions("30m", object="web"))
    assert parse_object(ChangesOptions("30m", namespace="shop", object="deploy/web")) == ("deploy", "shop", "web")
    assert parse_object(ChangesOptions("30m", object="deploy/shop/web")) == ("deploy", "shop", "web")
