"""Undelete brings pods back within their quota, and works around broken APIs, with real controllers.

There is no kubelet, so pods exist but never become ready.
"""

import time
from contextlib import contextmanager

import pytest

from kube_ha.cli.backup.history import History
from kube_ha.cli.backup.undelete import UndeleteOptions, preview_recovery
from kube_ha.node.backup.objects import discovery, outcome, undelete
from kube_ha.node.backup.snapshots import Request
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.agent.processes import eventually
from tests.support.snapshots import shop
from tests.support.snapshots.applications import GROUP, HOLD, POD, deployment, manifest, reference
from tests.support.snapshots.controllers import controllers
from tests.support.snapshots.live_cluster import live, take_only_snapshot
from tests.support.snapshots.uploading import uploading

__all__ = ["controllers", "live"]

pytestmark = [pytest.mark.usefixtures("controllers"), pytest.mark.timeout(600)]


def apply(live, namespace, *objects):
    live.kubectl.apply([{**obj, "metadata": {**obj["metadata"], "namespace": namespace}} for obj in objects])


def create_namespace(live, name):
    live.kubectl("create", "namespace", name)
    eventually(lambda: live.kubectl.get("serviceaccount/default", f"--namespace={name}"), "the ServiceAccount")


def pod_count(live, namespace, app):
    return len(live.kubectl.items("pods", f"--namespace={namespace}", f"--selector=app={app}"))


def recover(live, **fields):
    response = undelete.handle_request(live.context, Request(id="r", **{"carry_out": True, **fields}))
    assert response.error is None
    print(*response.report, sep="\n")
    return response.report


def failures(report):
    return [line for line in report if line.startswith(outcome.FAILURES)]


def test_paused_deployment_gets_its_pods_within_the_quota_and_a_missing_operator_is_reported(live):
    scope = "--namespace=work"
    create_namespace(live, "work")
    apply(live, "work", deployment("paused", 2), manifest(f"{GROUP}/v1", "Database", "orders"))
    eventually(lambda: pod_count(live, "work", "paused") == 2, "the pods exist")
    live.kubectl("rollout", "pause", "deployment/paused", scope)
    operated = manifest("v1", "Pod", "orders-0", spec=POD)
    operated["metadata"]["ownerReferences"] = [reference(live.kubectl.get("database/orders", scope), controller=True)]
    quota = {"hard": {"pods": "1"}, "scopes": ["NotBestEffort"]}
    apply(live, "work", operated, manifest("v1", "ResourceQuota", "few", spec=quota))
    eventually(lambda: live.kubectl.get("quota/few", scope)["status"].get("used"), "the quota is enforced")
    limited = deployment("limited", 4)
    limited["spec"]["template"]["spec"] = {
        "containers": [{**POD["containers"][0], "resources": {"requests": {"cpu": 1}}}]
    }
    apply(live, "work", limited)
    eventually(lambda: pod_count(live, "work", "limited") == 1, "the quota admits one pod")
    take_only_snapshot(live.world, {})
    live.kubectl("delete", "namespace", "work", "--wait=false")

    report = recover(live, namespace="work")

    assert (pod_count(live, "work", "paused"), pod_count(live, "work", "limited")) == (2, 1)
    assert live.kubectl.get("deployment/paused", scope)["spec"]["paused"]
    assert any(line.startswith("Deployment work/paused: is paused") for line in report)
    assert any(line.startswith("Deployment work/limited: ") and "exceeded quota: few" in line for line in report)
    (failure,) = failures(report)
    assert failure.startswith(f"not running: Database.{GROUP} work/orders: 0 of 1 pods are ready")


@contextmanager
def change_log(live):
    """Record changes until the log has the last write of the block."""
    storage = ClusterStorage("u1", live.context.cloud)
    with uploading(live.context):
        yield storage
        live.kubectl("create", "configmap", marker := f"marker-{time.time_ns()}")
        eventually(lambda: any(c.key.endswith(marker.encode()) for c in History(storage).since(0)), "the upload")


def test_secret_whose_deletion_waited_for_finalizers_comes_back(live, monkeypatch):
    take_only_snapshot(live.world, {})
    secret = manifest("v1", "Secret", "held", data={"password": "dg=="})
    secret["metadata"]["finalizers"] = [HOLD, f"{HOLD}-too"]
    with change_log(live) as storage:
        apply(live, "default", secret)
        live.kubectl("delete", "secret/held", "--wait=false")
        for _ in range(2):
            live.kubectl(
                "patch", "secret/held", "--type=json", '--patch=[{"op":"remove","path":"/metadata/finalizers/0"}]'
            )
    monkeypatch.setattr(
        "kube_ha.cli.backup.undelete.request_and_wait",
        lambda storage, kind, **fields: undelete.handle_request(live.context, Request(id="r", **fields)),
    )
    state, _ = preview_recovery(storage, UndeleteOptions("default", "secret/held"))
    report = recover(live, namespace="default", object="secret/held", snapshot=state.snapshot, revision=state.revision)
    assert report == ("recovered 1 Secret",)
    back = live.kubectl.get("secret/held")
    assert (back["data"], back["metadata"]["finalizers"]) == (secret["data"], secret["metadata"]["finalizers"])


def broken_definition(live, kind, scope, stored_in):
    """Create a CRD with one object in each version of `stored_in`. Then give it a conversion webhook that is down."""
    plural = f"{kind.lower()}s"

    def define(storage, conversion):
        versions = [
            {"name": v, "served": True, "storage": v == storage, "schema": shop.OPEN_SCHEMA} for v in ("v1", "v2")
        ]
        names = {"kind": kind, "plural": plural}
        spec = {
            "group": "broken.example",
            "scope": scope,
            "names": names,
            "versions": versions,
            "conversion": conversion,
        }
        crd = manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", f"{plural}.broken.example", spec=spec)
        live.kubectl.apply([crd])
        discovery.wait_until_served(live.kubectl, [crd])

    for version in stored_in:
        define(version, {"strategy": "None"})
        apply(live, "shop", manifest(f"broken.example/{version}", kind, version))
    client = {"service": {"namespace": "default", "name": "no-such-service"}}
    define("v2", {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": client}})


def test_namespace_comes_back_although_conversion_webhooks_and_an_aggregated_api_are_down(live):
    create_namespace(live, "shop")
    apply(live, "shop", manifest("v1", "ConfigMap", "prices", data={"tea": "3"}))
    broken_definition(live, "Gadget", "Cluster", ["v1"])
    broken_definition(live, "Widget", "Cluster", ["v1", "v2"])
    broken_definition(live, "Part", "Namespaced", ["v1", "v2"])
    live.kubectl.apply([shop.METRICS])
    take_only_snapshot(live.world, {})
    live.kubectl("delete", "namespace", "shop", "--wait=false")

    preview = recover(live, namespace="shop", carry_out=False)
    assert live.kubectl.get("namespace/shop")["status"]["phase"] == "Terminating", "a preview changes nothing"
    assert any("an unavailable API blocks the end of its deletion" in line for line in preview)
    report = recover(live, namespace="shop")

    assert live.kubectl.get("namespace/shop")["status"]["phase"] == "Active"
    assert live.kubectl.get("configmap/prices", "--namespace=shop")["data"] == {"tea": "3"}
    assert any(line.startswith("widgets.broken.example: not searched") for line in report)
    assert not any("gadgets" in line for line in report)
    (failure,) = failures(report)
    assert failure.startswith("not read: parts.broken.example in the earlier state")
    assert "conversion webhook" in failure
