"""Three control plane nodes survive their tenants."""

import json
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.drills.clients.api import Api
from kube_ha.drills.results import store
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.overload.budget import Budget
from tests.support.machines.clone import PRODUCTION
from tests.support.machines.configuring import edit, nodes, update
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.verifying import wait_for_cause

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def stack(clone):
    stack = Stack(PRODUCTION, clone)
    edit(stack, overload={"protect": True}, etcd={"quotaGb": 1, "changes": False})
    try:
        stack.up()
        yield stack
    finally:
        stack.down()


def memory(stack):
    status = json.loads(stack.kubectl("get", "node", "master-1", "--output=json"))["status"]
    return status["capacity"]["memory"], status["allocatable"]["memory"]


def test_kubelet_knows_the_machines_memory_and_keeps_etcds_share_from_pods(stack):
    assert memory(stack) == ("2Gi", f"{2048 - Budget(2048).reserved_mib - 100}Mi")


def test_starting_api_server_never_answers_a_permitted_request_with_403(stack):
    machine = stack.cluster.with_role("master")[0]
    api, statuses, stop = Api(stack.cluster.access, host=machine.address, port=6443), [], threading.Event()

    def ask():
        while not stop.wait(0.02):
            try:
                api.call("GET", "/api/v1/namespaces/default")
                statuses.append(200)
            except ApiError as error:
                statuses.append(error.status)

    with ThreadPoolExecutor(1) as pool:
        pool.submit(ask)
        try:
            stack.injector.signal(machine.name, "kube-apiserver", "KILL")
            eventually(lambda: None in statuses and statuses[-1] == 200, lambda: Counter(statuses), 180)
        finally:
            stop.set()
    assert 403 not in statuses


@pytest.mark.parametrize("fault", ["list-storm", "large-objects", "pod-memory"])
def test_tenant_is_named_and_etcd_keeps_running(stack, tmp_path, fault):
    """The drill's own verdict also depends on timings."""
    drill = f"bin/kube-ha drill --stack {stack.name} --fault {fault} --repeat 1 --output {tmp_path} || test $? = 1"
    print(stack.run("sh", "-c", drill, timeout=1200).output)
    (result,) = store.load(tmp_path)[fault]
    assert not (result.run.durability.lost or result.run.missing or result.run.tenant.restarted)
    assert result.run.tenant.named_seconds is not None
    assert not result.run.tenant.forbidden
    assert "kube-ha-drill-tenant" not in stack.kubectl("get", "namespaces")


def test_full_etcd_gets_a_larger_quota_without_a_defragmentation(stack):
    fill = "n=0; while [ $((n += 1)) -lt 1300 ]; do"
    fill += ' yes | head -c 1000000 | "$@" put filler/$n 2>&1 | grep exceeded && break; done'
    defragmented = [stack.console(name).count("is now defragmenting") for name in nodes(stack)]
    stack.injector.run("master-1", "sh", "-c", fill, "sh", *stack.etcdctl_command("master-1"), timeout=900)
    wait_for_cause(stack, "etcd has reached its quota")
    update(stack, etcd={"quotaGb": 2, "changes": False})
    stack.kubectl("create", "configmap", "writable")
    assert [stack.console(name).count("is now defragmenting") for name in nodes(stack)] == defragmented
    stack.etcdctl("master-1", "del", "--prefix", "filler/")
