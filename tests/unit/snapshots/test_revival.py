"""What of a snapshot comes back, and as what."""

from typing import Any

import pytest

from kube_ha.cli.undelete import UndeleteOptions
from kube_ha.node.kubernetes.object_recovery import changed, plan, released


def made(kind: str, name: str, *, owner: bool | None = None, **more: Any) -> dict[str, Any]:
    """An object as an API server returns it."""
    owners = [] if owner is None else [{"kind": "Owner", "uid": "o", "controller": owner}]
    metadata = {"namespace": "shop", "name": name, "uid": "u", "resourceVersion": "5", "ownerReferences": owners}
    return {"kind": kind, "metadata": {**metadata, **more.pop("metadata", {})}, "status": {}, **more}


JOB = {"template": {"metadata": {"labels": {"controller-uid": "u", "app": "a"}}}, "selector": {"matchLabels": {}}}
ENDED = {"conditions": [{"type": "Complete", "status": "True"}]}


def test_only_what_is_missing_comes_back_and_without_what_was_of_the_moment() -> None:
    found = plan(
        [made("ConfigMap", "there"), made("ConfigMap", "gone", data={"k": "v"})], [made("ConfigMap", "there")], []
    )
    assert found.objects == [
        {"kind": "ConfigMap", "metadata": {"namespace": "shop", "name": "gone"}, "data": {"k": "v"}}
    ]
    assert found.counts == "1 ConfigMap"


@pytest.mark.parametrize(
    "one",
    [made("ReplicaSet", "web-1", owner=True), made("Event", "e"), made("ConfigMap", "kube-root-ca.crt")],
    ids=lambda one: str(one["kind"]),
)
def test_what_others_make_is_left_to_them(one: dict[str, Any]) -> None:
    assert plan([one], [], []).objects == []


def test_what_others_need_comes_first() -> None:
    kinds = ("ResourceQuota", "Deployment", "Service", "PersistentVolumeClaim", "Secret", "ServiceAccount", "Namespace")
    old = [made(kind, "a", spec={}) for kind in kinds]
    assert [one["kind"] for one in plan(old, [], []).objects] == list(reversed(kinds))


def test_a_job_that_has_ended_is_not_run_again_and_another_gets_a_selector_of_its_own() -> None:
    found = plan([made("Job", "paid", spec=JOB, status=ENDED), made("Job", "due", spec=JOB)], [], [])
    assert [one["metadata"]["name"] for one in found.objects] == ["due"]
    assert found.objects[0]["spec"] == {"template": {"metadata": {"labels": {"app": "a"}}}}
    assert found.left == ["Job paid: it has ended, and is not run again"]


def test_a_claim_gets_its_volume_back_where_that_was_kept() -> None:
    old = [made("PersistentVolumeClaim", name, spec={"volumeName": f"pv-{name}"}) for name in ("kept", "deleted")]
    volume = {"metadata": {"name": "pv-kept"}, "status": {"phase": "Released"}}
    found = plan(old, [], [volume])
    assert [one["spec"] for one in found.objects] == [{}, {"volumeName": "pv-kept"}]
    assert found.left == [
        "PersistentVolumeClaim deleted: its volume pv-deleted was deleted with it; it gets an empty one"
    ]
    assert released(found.objects, [volume]) == ["pv-kept"]


def test_a_statefulsets_claim_comes_back_unbound_with_a_volume_whose_object_is_gone() -> None:
    owned = {
        "ownerReferences": [{"kind": "StatefulSet", "controller": True}],
        "annotations": {"pv.kubernetes.io/bind-completed": "yes"},
    }
    kept = {"persistentVolumeReclaimPolicy": "Retain", "claimRef": {"name": "data", "uid": "u"}}
    old = [made("PersistentVolumeClaim", "data", spec={"volumeName": "pv"}, metadata=owned)]
    volume, claim = plan([*old, made("PersistentVolume", "pv", spec=kept)], [], []).objects
    assert volume["spec"]["claimRef"] == {"name": "data"}
    assert (claim["spec"], claim["metadata"]["annotations"]) == ({"volumeName": "pv"}, {})
    assert plan(old, [], []).objects == []


def test_no_claim_is_bound_to_a_volume_that_is_being_deleted() -> None:
    going = made(
        "PersistentVolume", "pv", spec={"persistentVolumeReclaimPolicy": "Delete"}, status={"phase": "Released"}
    )
    (claim,) = plan([made("PersistentVolumeClaim", "data", spec={"volumeName": "pv"})], [], [going]).objects
    assert claim["spec"] == {}


def test_endpoints_come_back_where_no_selector_makes_them() -> None:
    services = [made("Service", "web", spec={"selector": {"app": "web"}}), made("Service", "database", spec={})]
    found = plan([*services, made("Endpoints", "web"), made("Endpoints", "database")], services, [])
    assert [one["metadata"]["name"] for one in found.objects] == ["database"]


def test_kinds_of_other_groups_are_not_taken_for_kubernetes_own() -> None:
    old = [made(kind, "a", apiVersion="example.com/v1", spec={}) for kind in ("Job", "Service")]
    assert plan(old, [made("Service", "a")], []).counts == "1 Job.example.com, 1 Service.example.com"


def test_only_what_differs_is_overwritten_and_keeps_its_finalizers() -> None:
    old = [made("ConfigMap", "same"), made("ConfigMap", "other", data={"k": "v"}), made("Pod", "p", spec={"a": 1})]
    now = {"uid": "another", "finalizers": ["f"]}
    live = [
        made("ConfigMap", "same", metadata=now),
        made("ConfigMap", "other", metadata=now),
        made("Pod", "p", spec={}),
    ]
    (one,) = changed(old, live)
    assert (one["data"], one["metadata"]["finalizers"]) == ({"k": "v"}, ["f"])


@pytest.mark.parametrize(
    ("typed", "meant"),
    [("deployments/shop/web", ("shop", "deployments/web")), ("ns/shop", ("shop", "")), ("node/a", ("", "node/a"))],
)
def test_an_object_is_taken_as_make_changes_shows_it(typed: str, meant: tuple[str, str]) -> None:
    assert UndeleteOptions(object=typed).normalized() == UndeleteOptions(*meant)


def test_what_was_already_being_deleted_is_named_unless_it_is_there_or_comes_by_itself() -> None:
    ending = {"deletionTimestamp": "2026-01-01T00:00:00Z"}
    old = [made("Secret", name, metadata=ending) for name in ("gone", "there")]
    live = [made("Secret", "there", data={"k": "dg=="})]
    found = plan([*old, made("Pod", "web-1", owner=True, metadata=ending)], live, [])
    assert found.left == ["Secret gone: it was already being deleted then; AT=<an earlier time> brings it back"]
    assert found.objects == changed(old, live) == []
