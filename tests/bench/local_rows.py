"""Take one sample of each row during the life of one local cluster. A failed operation gives no sample."""

import json
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from http import HTTPStatus
from typing import Any, Final

from kube_ha.drills import fault
from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.drills.results import store
from kube_ha.drills.results.summary import summarize
from kube_ha.local.cloud.view import MachineView
from kube_ha.node.base.waiting import retry_call, wait_until
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.operations.base.refused import RefusedError
from tests.bench import idle, plain_kubeadm
from tests.bench.checkout import STACK, Checkout
from tests.bench.samples import DRILL, FAILED, LOST, OUTAGE, PROGRAM, Values
from tests.support.machines import clone, configuring, steady_writer
from tests.support.machines.stack import Stack

DECLARATION: Final = clone.StackDeclaration(STACK, "production", "10.194.0.0/16", workers=1)
"""The settings of the stack `local`, with another name and network."""
WITHOUT_CLUSTER: Final = ("help", "typo")
FLAG: Final = "max-requests-inflight"
TYPO: Final = "max-request-inflight"
FLAG_VALUE: Final = 800
NO_PODS: Final = {"resolvConf": "/etc/missing.conf"}
"""A kubelet setting with which no pod starts."""
MASTERS: Final = 3
NAMESPACE: Final = "bench"
APPLICATIONS: Final = 8
DRILL_RUNS: Final = 3
WAIT_SECONDS: Final = 600


def namespace_objects() -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the collection and body of 40 objects. Kubernetes adds a ReplicaSet and endpoints to each application."""
    core, apps = f"/api/v1/namespaces/{NAMESPACE}", f"/apis/apps/v1/namespaces/{NAMESPACE}"
    for name in (f"app-{number}" for number in range(APPLICATIONS)):
        named, labels = {"metadata": {"name": name}}, {"app": name}
        pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": "example.com/app:1"}]}}
        deployment = {"replicas": 0, "selector": {"matchLabels": labels}, "template": pod}
        yield f"{core}/configmaps", {**named, "data": {"name": name}}
        yield f"{core}/secrets", {**named, "stringData": {"name": name}}
        yield f"{core}/serviceaccounts", named
        yield f"{core}/services", {**named, "spec": {"selector": labels, "ports": [{"port": 80}]}}
        yield f"{apps}/deployments", {**named, "spec": deployment}


def exists(api: Api, path: str) -> bool:
    try:
        api.call("GET", path)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return False
    return True


class LocalRows:
    def __init__(self, checkout: Checkout, pace: int) -> None:
        self.checkout, self.pace = checkout, pace
        self.stack = Stack(DECLARATION, checkout.clone)

    def reset(self) -> None:
        self.checkout.forget_stack()
        clone.declare(self.checkout.clone, DECLARATION)

    def prepare(self) -> None:
        """Build the revision's machine image, which is no part of any row."""
        self.reset()
        self.checkout.run("prepare", "preview")

    def measurements(self, rows: Sequence[str]) -> dict[str, Callable[[], Values]]:
        """Return the function that measures each of the rows after `first-up`, in the order in which they must run."""
        functions: dict[str, Callable[[], Values]] = {
            "idle": self.idle,
            "help": lambda: self.checkout.run("help", "--help", stack=False).times,
            "typo": self.typo,
            "status": lambda: self.checkout.run("status", "status").times,
            "unchanged-up": lambda: self.checkout.run("unchanged-up", "up").times,
            "verify": lambda: self.checkout.run("verify", "verify").times,
            "flag": self.flag,
            "rollback": self.rollback,
            "code": self.code,
            "undelete": self.undelete,
            "restore": self.restore,
            **{row: partial(self.drill, row.removeprefix(DRILL)) for row in rows if row.startswith(DRILL)},
            "kubeadm": self.kubeadm,
            "down": lambda: self.checkout.run("down", "down").times,
        }
        return {row: function for row, function in functions.items() if row in rows}

    def first_up(self) -> Values:
        times = self.checkout.run("first-up", "up").times
        self.await_health()
        return times

    def idle(self) -> Values:
        return idle.measure(STACK, int((self.checkout.cloud / "supervisor.lock").read_text()))

    def typo(self) -> Values:
        with self.flag_set(TYPO):
            result = self.checkout.run("typo", "preview", accepted=(1, 2))
        if TYPO not in result.output:
            raise RefusedError(f"`kube-ha preview` failed without naming the flag {TYPO}:\n{result.output}")
        return result.times

    @contextmanager
    def flag_set(self, flag: str) -> Iterator[None]:
        configuring.edit(self.stack, apiServer={"extraArgs": {flag: FLAG_VALUE}})
        try:
            yield
        finally:
            configuring.edit(self.stack, apiServer=None)

    def flag(self) -> Values:
        configuring.edit(self.stack, apiServer={"extraArgs": {FLAG: FLAG_VALUE}})
        values = self.update_under_load("flag")
        changed = sum(f"--{FLAG}={FLAG_VALUE}" in words for words in idle.command_lines(STACK).values())
        if changed != MASTERS:
            raise RefusedError(f"`kube-ha up` succeeded, but {changed} of {MASTERS} API servers have the flag {FLAG}")
        return values

    def rollback(self) -> Values:
        configuring.edit(self.stack, kubelet=NO_PODS)
        try:
            result = self.checkout.run("rollback", "up", accepted=(1, 2))
        finally:
            configuring.edit(self.stack, kubelet=None)
        if "breaks applications" not in " ".join(result.output.split()):
            raise RefusedError(f"`kube-ha up` failed, but not because of the application checks:\n{result.output}")
        self.checkout.run("revert", "up")
        self.await_health()
        return result.times

    def code(self) -> Values:
        """Change one line of the code that both control plane nodes and workers run."""
        with (self.checkout.clone / "kube_ha/node/network/api_failover.py").open("a") as source:
            source.write(f"BUILD = {time.time_ns()}\n")
        return self.update_under_load("code")

    def update_under_load(self, label: str) -> Values:
        with steady_writer.Writer(self.stack.kubeconfig, pause=0.2, retries=1) as writer:
            times = self.checkout.run(label, "up").times
        self.await_health()
        collection = f"{steady_writer.CONFIG_MAPS}?labelSelector={steady_writer.LABEL.replace('=', '%3D')}"
        stored = {item["metadata"]["name"] for item in self.api.call("GET", collection)["items"]}
        # The load balancer may remove the node that is busy with this request.
        delete = partial(self.api.call, "DELETE", collection, timeout=WAIT_SECONDS)
        retry_call(delete, ApiError, lambda error: error.retriable, WAIT_SECONDS, 1)
        return {
            **times,
            "requests": len(writer.acknowledged) + len(writer.failed),
            "retried requests": len(writer.retried),
            FAILED: len(writer.failed),
            LOST: len(set(writer.acknowledged) - stored),
        }

    def undelete(self) -> Values:
        api, path = self.api, f"/api/v1/namespaces/{NAMESPACE}"
        # The earlier rows wrote different amounts on both sides, which would have to be replayed.
        self.checkout.run("snapshot", "snapshot")
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
        for collection, body in namespace_objects():
            api.call("POST", collection, body)
        time.sleep(5)  # The controllers create their objects meanwhile.
        api.call("DELETE", path)
        if not wait_until(lambda: not exists(api, path), WAIT_SECONDS, 0.5):
            raise RefusedError(f"namespace {NAMESPACE} still exists {WAIT_SECONDS} s after its deletion")
        times = self.checkout.run("undelete", "undelete", "--namespace", NAMESPACE, "--yes").times
        for collection, body in namespace_objects():
            api.call("GET", f"{collection}/{body['metadata']['name']}")
        return times

    def restore(self) -> Values:
        self.checkout.run("snapshot", "snapshot")
        # Only a restore that replays the change log has this object.
        self.api.call("POST", steady_writer.CONFIG_MAPS, {"metadata": {"name": "after-the-snapshot"}})
        time.sleep(15)
        times = self.checkout.run("restore", "restore", "--yes").times
        self.await_health()
        return {**times, LOST: not exists(self.api, f"{steady_writer.CONFIG_MAPS}/after-the-snapshot")}

    def drill(self, name: str) -> Values:
        output = self.checkout.logs / f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{self.checkout.folder.name}"
        options = ("--fault", name, "--repeat", str(DRILL_RUNS), "--pace", str(self.pace), "--output", str(output))
        # A violated SLO (1) and some inconclusive runs (2) still give a result.
        self.checkout.run(DRILL + name, "drill", *options, accepted=(0, 1, 2))
        self.await_health()
        runs = [result.run for result in store.load(output).get(name, ())]
        summary = summarize(fault.load()[name], runs, None) if runs else None
        if summary is None or not (summary.runs or summary.lost):
            raise RefusedError(f"drill {name} had no conclusive run. See its log. On a busy host, add --pace 3")
        return {OUTAGE: max(row.last_failure.middle for row in summary.rows), "runs": summary.runs, LOST: summary.lost}

    def kubeadm(self) -> Values:
        output = self.checkout.run("machines", "machines", "--json").output
        listed, _ = json.JSONDecoder().raw_decode(output, f"\n{output}".index("\n[\n"))
        machines = [MachineView.model_validate(machine) for machine in listed]
        plain_kubeadm.convert(machines, self.api)
        values = self.idle()
        problems = plain_kubeadm.read_problems(self.api, [machine for machine in machines if machine.role == "master"])
        if PROGRAM + idle.AGENT in values:
            problems.append("an agent was running")
        if problems:
            raise RefusedError(f"the kubeadm reference was not a plain and healthy cluster: {'; '.join(problems)}")
        return values

    def await_health(self) -> None:
        self.checkout.run("health", "status", "--wait", "--timeout", str(WAIT_SECONDS))

    @property
    def api(self) -> Api:
        return Api(kubeconfig.load(self.stack.kubeconfig))
