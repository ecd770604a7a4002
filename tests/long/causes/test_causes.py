"""On real machines, status and the recovery commands name the cause of each fault. The tests print how long it took."""

import os
import shutil
import time
from datetime import datetime
from unittest.mock import patch

import pytest

from kube_ha.node.boot.cloud_init import AGENT, AGENT_UNIT
from kube_ha.node.etcd import reserve
from kube_ha.node.etcd.member import RECONSIDER_SECONDS
from kube_ha.node.kubernetes import leaders
from tests.support.machines import clone, configuring, pods
from tests.support.machines.stack import Stack, eventually
from tests.support.snapshots import applications

pytestmark = pytest.mark.timeout(900)

MASTER, WORKER, SECONDS = "master-1", "worker-general-1", 180
SHIFTED_CLOCK = """\
import pathlib, time
real, file = time.time, pathlib.Path("/run/clock-offset")
time.time = lambda: real() + (float(file.read_text() or 0) if file.exists() else 0)
"""
"""Shifts the agent's clock. The machines share the host's kernel clock, which the test must not change."""


@pytest.fixture(scope="module")
def stack(bring_up):
    with bring_up(clone.WORKERS) as stack:
        yield stack


@pytest.fixture(autouse=True)
def healthy(stack):
    stack.wait_for_redundancy()


def on_master(stack, script):
    return stack.injector.run(MASTER, "sh", "-c", script, timeout=60)


def status(stack):
    return " ".join(stack.start("bin/kube-ha", "status", "--stack", stack.name).communicate()[0].split())


def await_cause(stack, text, started):
    eventually(lambda: text in status(stack), lambda: status(stack), SECONDS)
    print(f"\n{time.monotonic() - started:.1f} s: {text}")


def await_log(stack, component, error):
    search = f"grep --no-messages '{error}' /var/log/pods/*{component}*/*/*.log || true"
    eventually(lambda: error in on_master(stack, search), lambda: f"{component} has not failed", SECONDS)


def write_large_object(stack, name):
    (file := stack.clone / "large").write_bytes(os.urandom(1_000_000))
    stack.kubectl("create", "configmap", name, f"--from-file={file}", "--request-timeout=10s")


def await_reserve(stack, exists):
    def files():
        return on_master(stack, "ls /var/lib/etcd").split()

    eventually(lambda: (reserve.FILE in files()) == exists, files, SECONDS)


def test_reserve_keeps_etcd_running_on_a_volume_that_fills_up(stack):
    await_reserve(stack, exists=True)
    before = configuring.processes(stack, MASTER)["etcd"]
    free = int(on_master(stack, "df --block-size=1 --output=avail /var/lib/etcd").split()[-1])
    try:
        on_master(stack, f"fallocate -l {free - reserve.FULL_BYTES} /var/lib/etcd/filler")
        await_reserve(stack, exists=False)
        on_master(stack, f"fallocate -l {free} /var/lib/etcd/filler")
        for number in range(8):
            write_large_object(stack, f"filling-{number}")
        assert configuring.processes(stack, MASTER)["etcd"] == before
    finally:
        on_master(stack, "rm /var/lib/etcd/filler")


def test_reserve_lets_etcd_serve_on_a_volume_that_is_filled_at_once(stack):
    """etcd restarts if it writes before the agent's next check."""
    await_reserve(stack, exists=True)
    started = time.monotonic()
    on_master(stack, "fallocate -l 20G /var/lib/etcd/filler || true")
    await_cause(stack, "its largest entry is filler", started)
    for number in range(8):
        write_large_object(stack, f"reserve-{number}")


def test_volume_that_stays_full_is_named_and_etcd_returns_with_its_data(stack):
    on_master(stack, "fallocate -l 20G /var/lib/etcd/filler-2; cat /dev/zero >> /var/lib/etcd/filler-2; true")
    try:
        with pytest.raises(AssertionError, match="create configmap"):
            for number in range(100):
                started = time.monotonic()
                write_large_object(stack, f"full-{number}")
        await_cause(stack, "etcd's volume /var/lib/etcd is full", started)
        # Give the agent the time after which it would start a repair.
        time.sleep(RECONSIDER_SECONDS + 5)
    finally:
        on_master(stack, "rm /var/lib/etcd/filler*")
    stack.wait_for_redundancy()
    assert "reserve-7" in stack.kubectl("get", "configmaps")
    assert "damaged" not in stack.console(MASTER)
    await_reserve(stack, exists=True)


@pytest.mark.parametrize("component", ["kube-apiserver", "kube-scheduler"])
def test_component_that_exits_is_named_with_its_own_error(stack, component):
    manifest = f"/etc/kubernetes/manifests/{component}.yaml"
    on_master(
        stack, f"cp {manifest} /run/good; sed 's/^    - {component}$/&\\n    - --no-such-flag/' /run/good > {manifest}"
    )
    await_log(stack, component, "unknown flag")
    try:
        await_cause(stack, f"{component} exits with this error: Error: unknown flag: --no-such-flag", time.monotonic())
    finally:
        on_master(stack, f"cp /run/good {manifest}")
    eventually(lambda: "exits with" not in status(stack), lambda: status(stack), SECONDS)


def test_kubelet_that_exits_is_named_with_its_own_error(stack):
    started = time.monotonic()
    on_master(stack, "echo KUBELET_EXTRA_ARGS=--max-pods=-1 >> /var/lib/kubelet/kubeadm-flags.env; pkill -x kubelet")
    try:
        await_cause(stack, "kubelet exits with this error", started)
        assert "maxPods" in status(stack)
    finally:
        on_master(stack, "sed -i /KUBELET_EXTRA_ARGS/d /var/lib/kubelet/kubeadm-flags.env")


def api_service(stack):
    return stack.kubectl("get", "service", "kubernetes", "--output=jsonpath={.spec.clusterIP}")


def test_rejected_configuration_is_named(stack):
    configuring.edit(stack, apiServer={"extraArgs": {"goaway-chance": 0.5}})
    up = stack.start(*configuring.up_command(stack))
    await_log(stack, "kube-apiserver", "goaway-chance can not be")
    await_cause(stack, "goaway-chance can not be", time.monotonic())
    assert "goaway-chance can not be" in up.communicate()[0]
    # kube-proxy may not have reconnected to the restarted API server yet.
    on_master(stack, f"python3 -c 'import socket; socket.create_connection((\"{api_service(stack)}\", 443), 5)'")
    configuring.update(stack, apiServer=None)


def test_wrong_clock_is_named(stack):
    on_master(stack, f"echo '{SHIFTED_CLOCK}' > {AGENT}/sitecustomize.py; systemctl restart {AGENT_UNIT}")
    eventually(lambda: stack.console(MASTER).count("diagnosis: done") > 1, lambda: "no restart", SECONDS)
    stack.wait_for_redundancy()
    started = time.monotonic()
    on_master(stack, "echo -36000 > /run/clock-offset")
    try:
        await_cause(stack, "clock differs from the object store's clock by -36000 s", started)
    finally:
        on_master(stack, "rm /run/clock-offset")
    eventually(lambda: "clock differs" not in status(stack), lambda: status(stack), SECONDS)


def test_commands_bypass_a_proxy_that_cannot_reach_the_cluster(stack):
    closed_port = "http://127.0.0.1:9"
    with patch.dict(os.environ, https_proxy=closed_port, http_proxy=closed_port, no_proxy="localhost"):
        # Unlike `Stack.make`, this does not start with the variables of `kube-ha env`.
        def run(*command):
            return stack.run("env", "-u", "NO_PROXY", "no_proxy=localhost", "bin/kube-ha", *command, "-s", stack.name)

        assert " Ready " in run("up").output
        assert "healthy" in run("status").output
        assert " revisions" in run("restore", "--dry-run").output


def test_budget_that_holds_a_roll_is_named(stack):
    web = applications.deployment("web")
    web["spec"]["template"]["spec"] = {
        **pods.python_spec("-c", "import time; time.sleep(9999)"),
        "terminationGracePeriodSeconds": 0,
    }
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    stack.apply(web, applications.manifest("policy/v1", "PodDisruptionBudget", "web", spec=budget))
    stack.kubectl("rollout", "status", "deployment/web")
    configuring.edit(stack, workers=[{"name": "general", "count": 1, "labels": {"disk": "fast"}}])
    up = stack.start("bin/kube-ha", "up", "--stack", stack.name)
    eventually(lambda: "SchedulingDisabled" in stack.kubectl("get", "node", WORKER), up.poll, SECONDS)
    message = f"PodDisruptionBudget default/web holds the drain of {WORKER}"
    await_cause(stack, message, time.monotonic())
    assert any(message in line for line in up.stdout)
    stack.kubectl("delete", "poddisruptionbudget/web", "deployment/web")
    output, _ = up.communicate()
    assert up.returncode == 0, output


def add_claim(stack, name, owner=None):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
    claim = applications.manifest("v1", "PersistentVolumeClaim", name, spec=spec)
    claim["metadata"]["annotations"] = {"volume.kubernetes.io/selected-node": WORKER}
    claim["metadata"]["ownerReferences"] = [applications.reference(owner, controller=True)] if owner else []
    stack.apply(claim)
    stack.kubectl("wait", f"pvc/{name}", "--for=jsonpath={.status.phase}=Bound", "--timeout=100s")
    return volume_of(stack, name)


def volume_of(stack, claim):
    return stack.kubectl("get", f"pvc/{claim}", "--output=jsonpath={.spec.volumeName}")


def test_undelete_by_short_name_brings_back_the_claim_of_a_custom_resource(stack):
    stack.apply(applications.DEFINITIONS[0])
    stack.kubectl("wait", "--for=condition=Established", "crd", "--all")
    stack.apply(database := applications.manifest(f"{applications.GROUP}/v1", "Database", "orders"))
    database["metadata"]["uid"] = stack.kubectl("get", "dax/orders", "--output=jsonpath={.metadata.uid}")
    volume = add_claim(stack, "orders", database)
    stack.kubectl("patch", f"pv/{volume}", '--patch={"spec": {"persistentVolumeReclaimPolicy": "Retain"}}')
    stack.kubectl("delete", "dax/orders")
    assert "1 PersistentVolumeClaim" in stack.make("undelete", "OBJECT=dax/default/orders", "YES=1").output
    stack.kubectl("wait", "pvc/orders", "--for=jsonpath={.status.phase}=Bound", "--timeout=100s")
    assert volume_of(stack, "orders") == volume
    assert "deleted" in stack.make("changes", "KIND=dax").output


def test_restore_names_volumes_load_balancers_and_nodes_before_it_asks(stack):
    deleted = add_claim(stack, "ledger")
    stack.apply(applications.manifest("v1", "Node", "old", spec={"unschedulable": True}))
    time.sleep(2)
    moment = datetime.now().astimezone().isoformat(timespec="seconds")
    time.sleep(2)
    stack.kubectl("delete", "pvc/ledger", f"pv/{deleted}", "node/old", "--ignore-not-found")
    created = add_claim(stack, "later")
    stack.kubectl("create", "service", "loadbalancer", "shop", "--tcp=80")
    stack.kubectl("wait", "service/shop", "--for=jsonpath={.status.loadBalancer.ingress}")
    address = stack.kubectl("get", "service/shop", "--output=jsonpath={.status.loadBalancer.ingress[0].ip}")
    output = stack.make("restore", f"AT={moment}", "DRY_RUN=1").output
    print(output)
    expected = (
        "volumes deleted", f"{deleted} (claim default/ledger, /", "Nodes deleted", "  old\n",
        "volumes created", f"{created} (claim default/later, /", "load balancers created", f"default/shop ({address})",
    )  # fmt: skip
    positions = [output.index(text) for text in expected]
    assert positions == sorted(positions)


def test_bucket_is_enough_when_the_state_and_the_machines_are_lost(stack, tmp_path):
    stack.kubectl("create", "secret", "generic", "last", "--from-literal=word=open")
    time.sleep(8)
    stack.make("cut", f"ZONE={stack.machines()[MASTER].zone}")
    state, successor = stack.clone / ".state/.pulumi", Stack(clone.SUCCESSOR, stack.clone)
    shutil.move(state, tmp_path / "lost")
    bucket = f"BUCKET=local://{stack.name}"
    try:
        assert "schedule" in successor.make("snapshots", bucket).output
        recovered = successor.make("recover", bucket)
        print(recovered.output)
        assert successor.kubectl("get", "secret/last", "--output=jsonpath={.data.word}") == "b3Blbg=="
        successor.wait_for_redundancy()
        assert "already deployed" in successor.make("recover", bucket, fails=True).output
    finally:
        successor.down()
        shutil.rmtree(state, ignore_errors=True)
        shutil.move(tmp_path / "lost", state)
        stack.injector.heal()


def test_one_node_without_leader_election_is_healthy(stack):
    off = {"extraArgs": {"leader-elect": False}}
    configuring.update(stack, scheduler=off, controllerManager=off)
    try:
        # The agent reports an idle Lease after this many checks, and its heartbeat follows.
        deadline = time.monotonic() + 2 * leaders.IDLE_AFTER * leaders.LOOK_SECONDS
        while time.monotonic() < deadline:
            assert "leader election Lease" not in status(stack)
            time.sleep(leaders.LOOK_SECONDS)
        assert f"stack {stack.name}: healthy" in status(stack)
    finally:
        configuring.update(stack, scheduler=None, controllerManager=None)
