"""The data limit on a real API server and etcd."""

import itertools
import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.node.configuration import Configuration, Overload
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.healing import unreadable_objects
from kube_ha.node.kubernetes.api.kubectl import KubectlError
from kube_ha.node.overload import api_memory, data_limit, etcd_reader, refusal, restrictions, subjects
from kube_ha.node.overload.usage import EVERYTHING, Group
from tests.support.agent.processes import eventually

LISTS = (refusal.BINDINGS, refusal.POLICIES)
NUMBERS = itertools.count()


@pytest.fixture(scope="module", autouse=True)
def tenants(api):
    api.kubectl("create", "clusterrolebinding", "all", "--clusterrole=cluster-admin", "--group=system:authenticated")
    for name in ("noisy", "quiet"):
        api.kubectl("create", "namespace", name)


def is_refused(api, namespace, *command, stdin=None):
    try:
        api.kubectl("--as=tenant", f"--namespace={namespace}", *command, stdin=stdin)
    except KubectlError as error:
        if "the cluster's data has reached its limit" not in str(error):
            raise
        return True
    return False


def cannot_create(api, namespace, *options):
    return is_refused(api, namespace, "create", "configmap", "tried", "--dry-run=server", *options)


def store(api, megabytes):
    for _ in range(megabytes):
        content = {"metadata": {"name": f"large-{next(NUMBERS)}"}, "data": {"filler": "x" * 1_000_000}}
        api.kubectl.write("POST", "/api/v1/namespaces/noisy/configmaps", content)


def test_flood_is_named_then_refused_and_a_deletion_lifts_the_refusal(api, context, monkeypatch):
    monkeypatch.setattr(data_limit, "SURVEY_SECONDS", 0)
    monkeypatch.setattr(data_limit, "SURVEY_PAUSE", 0)
    step = data_limit.DataLimit()

    def after_round(condition):
        return lambda: (step.look(context), step.survey(context), condition())[-1]

    step.look(context)
    assert not context.warnings
    store(api, 26)
    eventually(after_round(lambda: "mostly in noisy" in context.warnings.get(subjects.DATA_SIZE, "")), "it warns")
    assert not cannot_create(api, "noisy")
    store(api, 9)
    eventually(after_round(lambda: cannot_create(api, "noisy")), "the growth is refused")
    assert "Writes are refused for configmaps in namespace noisy" in context.warnings[subjects.DATA_FULL]
    assert not cannot_create(api, "quiet")

    protected = context.configuration
    context.configuration = Configuration(overload=Overload(data_limit_mb=32))
    eventually(after_round(lambda: not cannot_create(api, "noisy")), "only the warning stays without the setting")
    assert "overload.protect is off" in context.warnings[subjects.DATA_FULL]
    context.configuration = protected
    eventually(after_round(lambda: cannot_create(api, "noisy")), "the growth is refused again")

    assert not is_refused(api, "noisy", "delete", "--raw=/api/v1/namespaces/noisy/configmaps")
    eventually(after_round(lambda: not context.warnings and not cannot_create(api, "noisy")), "the refusal ends")
    assert not api.kubectl.read_items(refusal.POLICIES)


def test_writes_are_counted_by_group_and_the_connection_stays_usable(api, context):
    def observes_a_write():
        with ThreadPoolExecutor(1) as pool:
            pool.submit(store, api, 1)
            amount = etcd_reader.written(connection, 1).get(Group("configmaps", "noisy"))
        return amount and amount.bytes > 1_000_000 and amount.objects == 1

    with etcd_reader.connect(context) as connection:
        eventually(observes_a_write, "the watch sees the write")
        assert etcd_reader.count(connection) > 100


def test_last_resort_keeps_leases_scaling_finalizers_and_the_administrator_working(api, context):
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "leader"}}
    held = {"metadata": {"name": "held", "finalizers": ["example.com/hold"]}}
    api.kubectl.write("POST", "/api/v1/namespaces/noisy/configmaps", held)
    api.kubectl("create", "deployment", "web", "--image=web", "--namespace=noisy")
    refused = {EVERYTHING, Group("configmaps", "noisy"), Group("deployments.apps")}
    restrictions.reconcile(context, api.kubectl, LISTS, refusal.objects("own", refused, data_limit.limit_of(context)))
    eventually(lambda: cannot_create(api, "quiet"), "the policy is in force")
    assert refusal.groups_of(api.kubectl.read(f"{refusal.POLICIES}/own")) == refused

    administrator = "--as-group=kubeadm:cluster-admins"
    assert not cannot_create(api, "quiet", administrator)
    assert cannot_create(api, "noisy", administrator)
    assert is_refused(api, "quiet", "create", "deployment", "web", "--image=web", administrator)
    assert is_refused(api, "quiet", "create", "clusterrole", "more", "--verb=get", "--resource=pods")
    assert is_refused(api, "noisy", "label", "configmap", "held", "more=data")
    assert not is_refused(api, "noisy", "create", "--filename=-", "--validate=false", stdin=json.dumps(lease))
    assert not is_refused(api, "noisy", "label", "lease", "leader", "renewed=now")
    assert not is_refused(api, "noisy", "scale", "deployment", "web", "--replicas=0")
    assert not is_refused(api, "noisy", "delete", "configmap", "held", "--wait=false")
    assert not is_refused(api, "noisy", "patch", "configmap", "held", '--patch={"metadata":{"finalizers":null}}')

    owner, ready = context.machine.name, {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
    context.machine = context.machine.model_copy(update={"name": "other"})
    for known, remaining in (({"other": ready, owner: ready}, 1), ({"other": ready}, 0)):
        context.watched_nodes = known
        restrictions.reconcile(context, api.kubectl, LISTS, [])
        assert len(api.kubectl.read_items(refusal.POLICIES)) == remaining


def test_api_servers_log_names_an_object_that_cannot_be_read(api, context):
    key = "/registry/secrets/quiet/damaged"
    with etcd_reader.connect(context) as connection:
        connection.call("etcdserverpb.KV/Put", field(1, key.encode()) + field(2, b"k8s:enc:aescbc:v1:lost:\1\2"))
    eventually(lambda: unreadable_objects.keys((api.folder / "api.log").read_text()) == {key}, "the key is found")


def test_api_server_reports_its_live_heap(context, monkeypatch):
    monkeypatch.setattr(api_memory.static_pods, "processes", lambda _: [os.getpid()])
    monkeypatch.setattr(api_memory, "FULL_SHARE", 0.01)
    assert api_memory.ApiMemory().share(context, data_limit.budget_of(context)) > 1
