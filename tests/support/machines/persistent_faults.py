"""Faults that a production stack does not repair, by the alerts that they trigger. All can be active at once."""

import json
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Final

from kube_ha.node.base.step import Paths
from kube_ha.node.etcd.etcd import UNIT, Files
from kube_ha.toolchain.progress import heartbeat
from tests.support.machines import bucket
from tests.support.machines.stack import Stack, eventually

MASTERS: Final = ("master-1", "master-2", "master-3")
SYSTEM: Final = "--namespace=kube-system"


@contextmanager
def no_bucket(stack: Stack) -> Iterator[None]:
    eventually(lambda: bool(bucket.uploads(stack)), lambda: "no first snapshot", 120)
    with ExitStack() as cuts:
        for name in MASTERS:
            cuts.enter_context(bucket.unreachable(stack, name))
        yield
    # The agents need the bucket to clear the alarm of a full etcd. Until then, etcd accepts only deletions.
    eventually(lambda: not stack.etcdctl(MASTERS[0], "alarm", "list").strip(), stack.problems, 120)


@contextmanager
def nearly_full(stack: Stack) -> Iterator[None]:
    """Write 100 MiB, and set one member's quota to 20% above its database size."""
    name, file = MASTERS[0], str(Files(Paths().etcd_configuration).configuration)
    fill = 'for n in $(seq 100); do head -c 1048576 /dev/zero | "$@" put /filler/$n; done'
    stack.injector.run(name, "sh", "-c", fill, "sh", *stack.etcdctl_command(name), timeout=180)
    used = json.loads(stack.etcdctl(name, "endpoint", "status", "--write-out=json"))[0]["Status"]["dbSizeInUse"]

    def restart(change: str) -> None:
        stack.injector.run(name, "sh", "-c", f"{change} && systemctl restart {UNIT}", timeout=60)

    restart(f"sed -i.before -E 's/(quota-backend-bytes[^0-9]+)[0-9]+/\\1{used * 6 // 5}/' {file}")
    yield
    restart(f"mv {file}.before {file}")
    stack.etcdctl(name, "del", "--prefix", "/filler/")


@contextmanager
def frequent_leader_changes(stack: Stack) -> Iterator[None]:
    for _ in range(6):
        time.sleep(3)
        leader = stack.leader()
        next_leader = MASTERS[0] if leader != MASTERS[0] else MASTERS[1]
        stack.etcdctl(leader, "move-leader", stack.member_ids(leader)[next_leader])
    yield


@contextmanager
def expiring_certificate(stack: Stack) -> Iterator[None]:
    def issue(days: int) -> None:
        command = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN=drill -days {days} -keyout /dev/null"
        stack.injector.run(MASTERS[1], *command.split(), "-out", "/etc/kubernetes/pki/drill.crt")

    issue(10)
    yield
    issue(3650)


@contextmanager
def no_dns(stack: Stack) -> Iterator[None]:
    stack.kubectl("create", "quota", "no-pods", "--hard=pods=0", SYSTEM)
    stack.kubectl("delete", "pods", "--selector=k8s-app=kube-dns", "--wait=false", SYSTEM)
    yield
    stack.kubectl("delete", "quota", "no-pods", SYSTEM)
    stack.kubectl("rollout", "restart", "deployment/coredns", SYSTEM)


@contextmanager
def unavailable_api_service(stack: Stack) -> Iterator[None]:
    name, service = "v1.drill.example.com", {"name": "gone", "namespace": "default"}
    spec = {"group": name[3:], "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, "service": service}
    stack.apply(
        {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": name}, "spec": spec}
    )
    yield
    eventually(
        lambda: stack.kubectl("delete", "apiservice", name, "--ignore-not-found") is not None, stack.problems, 300
    )


@contextmanager
def webhook_without_server(stack: Stack, group: str = "coordination.k8s.io", what: str = "leases") -> Iterator[None]:
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": [what]}
    hook = {"name": "drill.example.com", "clientConfig": {"url": "https://127.0.0.1:1/"}, "rules": [rule]}
    hook |= {"admissionReviewVersions": ["v1"], "sideEffects": "None"}
    kind, named = "ValidatingWebhookConfiguration", {"metadata": {"name": "drill"}}
    stack.apply({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, **named, "webhooks": [hook]})
    yield
    eventually(lambda: stack.kubectl("delete", kind, "drill", "--ignore-not-found") is not None, stack.problems, 300)


@contextmanager
def failing_requests(stack: Stack) -> Iterator[None]:
    """Keep creating an object that an unreachable admission webhook has to validate."""
    named = {"metadata": {"name": "drill"}}
    template, file = {"spec": {"containers": [{"name": "none", "image": "none"}]}}, stack.clone / "template.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "PodTemplate", **named, "template": template}))

    def create() -> None:
        stack.kubectl("create", f"--filename={file}", "--validate=false", fails=True)

    with webhook_without_server(stack, "", "podtemplates"), heartbeat(2, create):
        yield


@contextmanager
def silent_balancer(stack: Stack) -> Iterator[None]:
    stack.injector.cut("balancer-2", "silent")
    yield
    stack.injector.heal()


FAULTS: Final = {
    # These faults are undone last, because that needs the API.
    ("BadRequests",): failing_requests,
    ("ControllersDnsOrServicesDown",): no_dns,
    ("ClusterDegraded",): unavailable_api_service,
    ("SnapshotIsOld", "MachineHasAConcern", "MachineNotReady"): no_bucket,
    ("EtcdNearlyFull",): nearly_full,
    ("EtcdChangesItsLeaderOften",): frequent_leader_changes,
    ("CertificateEnds",): expiring_certificate,
    ("RedundancyLost",): silent_balancer,
}
