"""Each check fails when its subject is broken, and a setting that breaks applications is rolled back."""

import json
import os
import signal

import pytest

from kube_ha.node.keys.certificates import Request, issue, parse_ca
from tests.support.agent.cas import ca_secret
from tests.support.machines.clone import WORKERS
from tests.support.machines.configuring import edit, flags, update
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.verifying import everything, firewall, outcomes, read_json

pytestmark = pytest.mark.timeout(1800)

NODE, WORKER = "master-1", "worker-general-1"
DENSE = {"config": {"profiles": [{"schedulerName": "dense"}]}}


@pytest.fixture(scope="module")
def stack(clone):
    """Yield a stack that a plain `pulumi up` has created."""
    stack = Stack(WORKERS, clone)
    stack.make("preview")
    try:
        update(stack)
        assert '"application-checks": "done"' in stack.pulumi("stack", "export").output
        stack.up()
        assert read_json(stack, "status", "--wait")[0] == 0
        yield stack
    finally:
        stack.down()


def chain(hook, rule, priority=-10, kind="filter"):
    return f"add table inet site; add chain inet site c {{ type {kind} hook {hook} priority {priority}; {rule}; }}"


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        (chain("forward", "meta length gt 1200 tcp dport 8080 drop"), {"full-size-packets"}),
        (chain("forward", "th dport 53 drop"), {"dns"}),
        (chain("forward", "tcp dport 6443 drop"), {"api"}),
        # A translation to the same address keeps the later masquerade rule from applying.
        (chain("postrouting", "tcp dport 9900 snat ip to ip saddr", 50, "nat"), {"masquerade"}),
    ],
)
def test_a_firewall_rule_on_the_worker_fails_its_check(stack, rules, expected):
    with firewall(stack, WORKER, rules):
        assert {check for check, node in outcomes(stack)["failed"] if node == WORKER} == expected


def test_a_taint_and_an_admission_policy_are_not_applicable(stack):
    stack.kubectl("taint", "node", WORKER, "gpu=yes:NoSchedule")
    try:
        found = outcomes(stack)
        assert not found["failed"]
        assert ("pods", WORKER) in found["not applicable"]
        assert ("dns", WORKER) in outcomes(stack, "--node", WORKER)["passed"]
    finally:
        stack.kubectl("taint", "node", WORKER, "gpu-")
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false"}]}
    header = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "no-pods"}}
    binding = {"policyName": "no-pods", "validationActions": ["Deny"]}
    stack.apply(
        {**header, "kind": "ValidatingAdmissionPolicy", "spec": policy},
        {**header, "kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    )
    try:
        found = outcomes(stack)
        assert "changes are not tested" in update(stack, kubelet={"maxPods": 100}).output
        eventually(
            lambda: "changes are not tested" in str(read_json(stack, "status")), lambda: read_json(stack, "status"), 90
        )
    finally:
        stack.kubectl("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", "no-pods")
    assert not found["passed"] | found["failed"] | found["not run"]
    # While the warning lasts, the agent runs the checks every five minutes. Later tests would see its objects.
    update(stack, kubelet=None)
    eventually(
        lambda: "changes are not tested" not in str(read_json(stack, "status")), lambda: read_json(stack, "status"), 90
    )


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_run_leaves_nothing_behind(stack, number):
    before = everything(stack)
    process = stack.start("bin/kube-ha", "verify", "--stack", stack.name)
    eventually(lambda: "deployment.apps/volume" in everything(stack), lambda: everything(stack), 120)
    os.killpg(process.pid, number)
    output, _ = process.communicate(timeout=300)
    assert process.returncode == -signal.SIGINT, output
    assert everything(stack) <= before


def hiding_certificate():
    names = ("k8s.example.com", "kubernetes.default.svc")
    pair = issue(parse_ca(ca_secret("company"), "ca"), Request(common_name=names[0], names=names, server=True))
    files = [{"name": "a.crt", "content": pair.certificate.decode()}, {"name": "a.key", "content": pair.key.decode()}]
    flag = "/etc/kubernetes/files/a.crt,/etc/kubernetes/files/a.key"
    return {"files": files, "apiServer": {"extraArgs": {"tls-sni-cert-key": flag}}}


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        (lambda: {"scheduler": DENSE}, "none has a profile named default-scheduler"),
        (lambda: {"apiServer": {"extraArgs": {"enable-admission-plugins": "AlwaysPullImages"}}}, "makes the node pull"),
        (hiding_certificate, "cannot use the API at kubernetes.default.svc"),
        (
            lambda: {"workers": [{"name": "general", "count": 1, "kubelet": {"enableDebuggingHandlers": False}}]},
            f"check `exec` failed on {WORKER}",
        ),
    ],
    ids=["scheduler", "pulls", "certificate", "worker"],
)
def test_a_setting_that_breaks_applications_is_rolled_back(stack, settings, cause):
    file = stack.clone / f"stacks/Pulumi.{stack.name}.yaml"
    before = file.read_text()
    try:
        assert cause in " ".join(update(stack, fails=True, **settings()).output.split())
    finally:
        file.write_text(before)
    assert not outcomes(stack)["failed"]


def kubelet(stack, path):
    return json.loads(stack.kubectl("get", f"--raw=/api/v1/nodes/{NODE}/proxy/{path}"))


def free_mib_for_pods(stack):
    containers = kubelet(stack, "stats/summary")["node"]["systemContainers"]
    return next(entry["memory"]["availableBytes"] >> 20 for entry in containers if entry["name"] == "pods")


def test_a_setting_that_leaves_too_little_memory_is_rolled_back(stack):
    reserved = kubelet(stack, "configz")["kubeletconfig"]["kubeReserved"]
    mib = int(reserved["memory"].removesuffix("Mi")) + free_mib_for_pods(stack) - 130
    # The low threshold lets the test pods run, so that only the check `memory` can stop the change.
    settings = {"kubeReserved": {"memory": f"{mib}Mi"}, "evictionHard": {"memory.available": "10Mi"}}
    try:
        assert f"check `memory` failed on {NODE}" in " ".join(
            update(stack, fails=True, kubelet=settings).output.split()
        )
    finally:
        edit(stack, kubelet=None)
    assert kubelet(stack, "configz")["kubeletconfig"]["kubeReserved"] == reserved


def test_a_node_runs_pods_again_after_a_setting_that_made_it_evict_them(stack):
    """The threshold is so high that the controller manager's many threads reach it, but do not exhaust the memory."""
    threshold = {"memory.available": f"{free_mib_for_pods(stack) - 250}Mi"}
    try:
        update(stack, kubelet={"evictionHard": threshold})
        update(stack, fails=True, controllerManager={"extraArgs": {"concurrent-endpoint-syncs": 60_000}})
        assert "still reports MemoryPressure" in stack.console(NODE)
        assert not outcomes(stack)["failed"]
    finally:
        update(stack, kubelet=None, controllerManager=None)


def test_tokens_stay_valid_with_another_audience(stack):
    token = stack.kubectl("create", "token", "default").strip()
    result = update(stack, apiServer={"extraArgs": {"api-audiences": "vault.example.com"}})
    print(f"the changed flag took {result.seconds:.0f} s")
    assert any(flag.startswith("--api-audiences=vault.example.com,") for flag in flags(stack, NODE))
    review = stack.clone / "review.json"
    review.write_text(f'{{"spec": {{"token": "{token}"}}}}')
    answer = stack.kubectl("create", "--raw=/apis/authentication.k8s.io/v1/tokenreviews", f"--filename={review}")
    assert '"authenticated":true' in answer


def test_a_skipped_check_allows_its_setting_and_a_failing_check_allows_its_repair(stack):
    update(stack, scheduler=DENSE, skipChecks=["pods", "volume"])
    edit(stack, skipChecks=None)
    assert outcomes(stack)["failed"] == {("pods", NODE), ("pods", WORKER)}
    update(stack, scheduler=None)
    assert not outcomes(stack)["failed"]
    assert read_json(stack, "status", "--wait")[0] == 0
