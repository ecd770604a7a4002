"""Undelete accounts for every object, with a real API server and controller manager, and an encrypted snapshot.

KUBE_HA_CASES sets the number of generated namespaces.
"""

import os
from collections import Counter
from contextlib import contextmanager

import pytest

from kube_ha.node.backup.objects import deleted
from kube_ha.node.backup.snapshots import Request
from kube_ha.node.backup.state import snapshot_at_revision
from kube_ha.node.backup.throwaway import open_snapshot
from kube_ha.node.base.waiting import wait_until
from tests.support.agent.processes import HANG_SECONDS, eventually
from tests.support.snapshots.applications import GROUP, HOLD, Application, all_objects, key, reference, unaccounted
from tests.support.snapshots.controllers import controllers, ingress_webhook
from tests.support.snapshots.live_cluster import live, take_only_snapshot

__all__ = ["controllers", "live"]

CASES = int(os.environ.get("KUBE_HA_CASES", "4"))

pytestmark = [pytest.mark.usefixtures("controllers"), pytest.mark.timeout(400 + 60 * CASES)]


@contextmanager
def backup(live):
    """Yield a client for a temporary API server on a new snapshot."""
    name = take_only_snapshot(live.world, {})
    with snapshot_at_revision(live.context, name, 0) as path, open_snapshot(live.kit, path, path.parent) as restored:
        yield restored


def undelete(live, selected, *, overwrite=False):
    plan = deleted.plan(live.kubectl, *selected, overwrite=overwrite)
    return [f"recovered {plan.counts}", *deleted.write(live.kubectl, plan), *plan.remarks]


def settled_objects(kubectl):
    """Return all objects once the controllers have stopped changing them."""
    versions = [None, all_objects(kubectl)]

    def is_settled():
        versions.append(all_objects(kubectl))
        return versions[-1] == versions[-2] == versions[-3]

    eventually(is_settled, "the controllers are idle")
    return versions[-1]


def delete_namespaces(kubectl, names):
    """Delete namespaces, and release the finalizers as their controller would."""
    kubectl("delete", "namespace", "--wait=false", *names)

    def is_gone():
        for obj in all_objects(kubectl):
            metadata = obj["metadata"]
            if "deletionTimestamp" in metadata and HOLD in metadata.get("finalizers", ()):
                release = ("--type=merge", '--patch={"metadata": {"finalizers": null}}')
                kubectl("patch", *deleted.recreation.address(obj), *release)
        roles = [role["metadata"]["name"].partition(":")[0] for role in kubectl.items("clusterroles")]
        return not kubectl.items("namespaces", *names, "missing") and not set(roles) & set(names)

    assert wait_until(is_gone, HANG_SECONDS + 10 * len(names), 1)


def test_every_object_of_generated_namespaces_is_accounted_for(live):
    applications = [Application(live.kubectl, seed) for seed in range(CASES)]
    names = [application.namespace for application in applications]
    for application in applications:
        application.create()
    before = [obj for obj in settled_objects(live.kubectl) if (key(obj)[2] or key(obj)[3].split(":")[0]) in names]
    with backup(live) as restored:
        selections = [deleted.read(restored, Request(id="r", namespace=name)) for name in names]
    delete_namespaces(live.kubectl, names)
    calls = Counter()

    def starts_slowly(request):
        calls[request["namespace"]] += 1
        return True if calls[request["namespace"]] > 2 else None

    with ingress_webhook(live, starts_slowly):
        report = [line for selected in selections for line in undelete(live, selected)]
    wait_until(lambda: not unaccounted(before, all_objects(live.kubectl), report), HANG_SECONDS, 1)
    assert unaccounted(before, settled_objects(live.kubectl), report) == [], report
    assert not [line for line in report if line.startswith("not created")]
    assert calls, "no generated namespace has an Ingress"
    print(f"{CASES} namespaces, {len(before)} objects: {Counter(obj['kind'] for obj in before)}")


@pytest.fixture(scope="module")
def orders(live):
    """Create a Database that owns a password, and return what undelete reads for each `--object`."""
    application = Application(live.kubectl, 1000)
    live.kubectl("create", "namespace", application.namespace)
    (database,) = application.apply([{**application.database(0), "metadata": {"name": "orders"}}])
    owned = {"name": "password", "ownerReferences": [reference(database, controller=True)]}
    application.apply([{**application.secret(0), "metadata": owned, "immutable": False}, application.ingress(0)])
    application.apply([{**application.service(0), "metadata": {"name": "orders"}}])
    with backup(live) as restored:
        typed = ("dax/orders", f"databases.{GROUP}/orders", "secret/password", "ingress/site-0", "svc/orders", "no.x/y")
        return {
            text: deleted.read(restored, Request(id="r", namespace=application.namespace, object=text))
            for text in typed
        }


def in_orders(live, *arguments, **options):
    return live.kubectl(*arguments, "--namespace=app-1000", **options)


def test_short_and_full_names_select_a_custom_resource_with_what_it_owns(live, orders):
    assert orders["dax/orders"] == orders[f"databases.{GROUP}/orders"]
    assert orders["no.x/y"] == ([], [])
    password = in_orders(live, "get", "secret/password", "--output=jsonpath={.data}")
    in_orders(live, "delete", "database/orders")
    assert undelete(live, orders["dax/orders"]) == [f"recovered 1 Database.{GROUP}, 1 Secret"]
    uid = in_orders(live, "get", "database/orders", "--output=jsonpath={.metadata.uid}")
    restored = in_orders(live, "get", "secret/password", "--output=jsonpath={.data} {.metadata.ownerReferences[*].uid}")
    assert restored == f"{password} {uid}"
    changed = '{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}, "data": {"password": "eA=="}}'
    in_orders(live, "apply", "--server-side", "--field-manager=helm", "--validate=false", "--filename=-", stdin=changed)


def test_regenerated_password_is_reported_and_replaced_only_on_request(live, orders):
    in_orders(live, "delete", "secret/password")
    in_orders(live, "create", "secret", "generic", "password", "--from-literal=password=new")
    assert "Secret app-1000/password: a new object with other content" in undelete(live, orders["secret/password"])[-1]
    assert undelete(live, orders["secret/password"], overwrite=True) == ["recovered 1 Secret"]
    assert (
        live.kubectl.get("secret/password", "--namespace=app-1000")["data"] == orders["secret/password"][0][0]["data"]
    )


def test_denied_object_is_named_with_the_reason(live, orders):
    in_orders(live, "delete", "ingress/site-0")
    with ingress_webhook(live, lambda request: False):
        assert undelete(live, orders["ingress/site-0"])[1:] == [
            'not created: Ingress app-1000/site-0: admission webhook "judge.example.com" denied the request: no sites.'
            " Remove the cause, then run this command again"
        ]


def test_service_whose_address_was_taken_comes_back_with_a_new_address(live, orders):
    address = orders["svc/orders"][0][0]["spec"]["clusterIP"]
    in_orders(live, "delete", "service/orders")
    in_orders(live, "create", "service", "clusterip", "other", "--tcp=80", f"--clusterip={address}")
    assert "Service app-1000/orders: has a new IP address" in undelete(live, orders["svc/orders"])[1]
    assert in_orders(live, "get", "service/orders", "--output=jsonpath={.spec.clusterIP}") != address
